package servertest

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"quorumlab/internal/server"
	"quorumlab/internal/server/management"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq/broker"
	"quorumlab/sim"
)

var httpProtocol = server.Protocol{Name: "HTTP", Flag: "http", Port: 15672, New: func(b server.Backend) server.Frontend {
	return &management.Server{Queue: b.Queue.(management.Queue), Log: b.Log}
}}

const (
	replacedHost = "shop"
	// hostMessages is the length limit of the host's queue, so that a late publish evicts a message.
	hostMessages = 10
	// longFault is long enough for a server's gateway to expire.
	longFault = 13 * time.Second
)

// hostScenarios returns scenarios in which S3 has connections to a virtual host that is being replaced.
func hostScenarios() []operatorScenario {
	short, long := sim.Between(faultStart, faultStart+2*time.Second), sim.Between(faultStart, faultStart+longFault)
	during := func(name string, s sim.Span, fault sim.Fault) operatorScenario {
		return operatorScenario{name: name, faults: sim.Schedule{fault}, work: func(o *operator) { o.replaceHostDuring(s) }}
	}
	return []operatorScenario{
		during("short-pause", short, sim.Pause{Span: short, Target: "S3"}),
		during("long-pause", long, sim.Pause{Span: long, Target: "S3"}),
		during("partition", long, sim.Partition{Span: long, Side: "S3"}),
		during("full-disk", short, sim.FullDisk{Span: short, Target: "S3"}),
		{name: "restore", work: restoreHeldHost},
	}
}

// TestHostReplacement checks that a deleted virtual host's connections cannot affect a new host of the
// same name. The two protocols alternate between the scenarios.
func TestHostReplacement(t *testing.T) {
	testflags.OnlySlow(t)
	for i, s := range hostScenarios() {
		testOperatorScenario(t, s, broker.Protocols()[i%2], 1)
	}
}

// TestHostReplacementExhaustive runs every scenario with both protocols and more seeds.
func TestHostReplacementExhaustive(t *testing.T) {
	testflags.OnlyExhaustive(t)
	for _, s := range hostScenarios() {
		for _, protocol := range broker.Protocols() {
			testOperatorScenario(t, s, protocol, 3)
		}
	}
}

// replaceHostDuring replaces the host through S1 while a fault affects S3, whose clients are busy.
func (o *operator) replaceHostDuring(fault sim.Span) {
	healthy, lagging := o.startWithHost()
	time.Sleep(faultStart - time.Second - now())
	connections := o.startOldClients(lagging)
	if now() > faultStart {
		o.fail("Something Is Checked", "the clients were not connected at %v", faultStart)
	}
	time.Sleep(faultStart + between(o.r, 0, 100*time.Millisecond) - now())
	o.announce("the virtual host is replaced while S3 lags")
	o.changeHost(healthy, http.MethodDelete, http.StatusNoContent)
	o.changeHost(healthy, http.MethodPut, http.StatusCreated)
	want := o.fillHost(healthy)

	time.Sleep(max(time.Duration(fault.End)-now(), 0) + 4*time.Second)
	if slices.ContainsFunc(connections, func(c *amqp.Connection) bool { return !c.IsClosed() }) {
		o.fail("No Phantom", "a connection to the deleted host is still open")
	}
	if lagging.running == nil { // a server stops if its disk is full
		o.start(lagging)
	}
	o.checkHost(lagging, want)
}

// restoreHeldHost takes a backup while a killed server's connections hold the name of a deleted host.
// Those holds must survive a restart, and must also end after a restore.
func restoreHeldHost(o *operator) {
	healthy, killed := o.startWithHost()
	o.startOldClients(killed)
	killed.stop(true)
	o.changeHost(healthy, http.MethodDelete, http.StatusNoContent)
	saved := o.backUp()
	start := now()
	o.changeHost(healthy, http.MethodPut, http.StatusCreated)
	if waited := now() - start; waited < 4*time.Second {
		o.fail("Something Is Checked", "the creation waited only %v for the holds in the backup", waited)
	}
	o.fillHost(healthy)
	o.startOldClients(killed)

	o.announce("a backup with holds is restored")
	o.restore(saved)
	o.changeHost(killed, http.MethodPut, http.StatusCreated)
	want := o.fillHost(killed)
	o.checkHost(healthy, want)
}

// startWithHost starts a cluster with the virtual host, and returns its leader and a follower.
func (o *operator) startWithHost() (leader, follower *machine) {
	o.managed = true
	o.bootstrap(1, 100)
	leader, follower = o.members[0], o.members[2]
	o.makeLeader(leader)
	o.changeHost(leader, http.MethodPut, http.StatusCreated)
	o.fillHost(leader)
	return leader, follower
}

// changeHost creates or deletes the virtual host. It repeats the request while the server is unavailable.
func (o *operator) changeHost(m *machine, method string, wantStatus int) {
	o.retry("Service Goes On", fmt.Sprintf("S%d did not complete the %s request", m.id, method), func() error {
		request, err := http.NewRequest(method, "http://"+o.client.Endpoint(m.id, httpProtocol.Port)+"/api/vhosts/"+replacedHost, nil)
		must(err)
		request.Host, request.Close = "localhost", true
		request.SetBasicAuth("guest", "guest")
		response, err := new(http.Transport).RoundTrip(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		switch response.StatusCode {
		case http.StatusServiceUnavailable:
			return errors.New(response.Status)
		case wantStatus:
		default:
			o.fail("No Phantom", "S%d responded to %s with %s", m.id, method, response.Status)
		}
		return nil
	})
}

// connectToHost opens a channel to the virtual host, on a connection that outlasts any fault.
func (o *operator) connectToHost(m *machine) (client *amqp.Connection, channel *amqp.Channel) {
	o.retry("Service Goes On", fmt.Sprintf("S%d did not accept a connection to the host", m.id), func() error {
		socket, err := o.stayAt(m).dial(amqpPort)
		if err != nil {
			return err
		}
		login := &amqp.PlainAuth{Username: "guest", Password: "guest"}
		client, err = amqp.Open(socket, amqp.Config{SASL: []amqp.Authentication{login}, Vhost: replacedHost, Heartbeat: time.Minute})
		if err == nil {
			channel, err = client.Channel()
		}
		if err != nil {
			socket.Close()
		}
		return err
	})
	return client, channel
}

// startOldClients starts clients that change the host's queue until their connections are closed.
func (o *operator) startOldClients(m *machine) (connections []*amqp.Connection) {
	requests := []func(*amqp.Channel){
		func(ch *amqp.Channel) { ch.QueuePurge(ordersQueue, false) },
		func(ch *amqp.Channel) { ch.Get(ordersQueue, true) },
		func(ch *amqp.Channel) {
			ch.Publish("", ordersQueue, false, false, amqp.Publishing{Body: []byte("old")})
		},
	}
	for _, request := range slices.Repeat(requests, 3) {
		client, channel := o.connectToHost(m)
		connections = append(connections, client)
		think := between(o.r, 10*time.Millisecond, 200*time.Millisecond)
		go func() {
			for !channel.IsClosed() {
				request(channel)
				time.Sleep(think)
			}
		}()
	}
	client, channel := o.connectToHost(m)
	if _, err := channel.Consume(ordersQueue, "", true, false, false, false, nil); err != nil {
		o.fail("Service Goes On", "S%d did not accept a consumer: %v", m.id, err)
	}
	return append(connections, client)
}

// fillHost fills the queue of a new host, and returns the confirmed messages.
func (o *operator) fillHost(m *machine) (bodies []string) {
	client, channel := o.connectToHost(m)
	defer client.Close()
	declared, err := channel.QueueDeclare(ordersQueue, true, false, false, false, amqp.Table{"x-max-length": hostMessages})
	if err := errors.Join(err, channel.Confirm(false)); err != nil {
		o.fail("Service Goes On", "S%d did not declare the host's queue: %v", m.id, err)
	}
	if declared.Messages > 0 {
		o.fail("No Phantom", "the new host already has %d messages", declared.Messages)
	}
	for range hostMessages {
		body := fmt.Sprint("sent at ", now())
		response, err := channel.PublishWithDeferredConfirm("", ordersQueue, false, false, amqp.Publishing{Body: []byte(body)})
		if err != nil || !response.Wait() {
			o.fail("Service Goes On", "S%d did not confirm a message in the host: %v", m.id, errors.Join(err, errUnconfirmed))
		}
		bodies = append(bodies, body)
	}
	return bodies
}

// checkHost checks that the host's queue contains exactly the given messages, and has never delivered them.
func (o *operator) checkHost(m *machine, want []string) {
	client, channel := o.connectToHost(m)
	defer client.Close()
	var got []string
	for {
		d, ok, err := channel.Get(ordersQueue, true)
		if err != nil {
			o.fail("No Loss", "S%d did not deliver the host's messages: %v", m.id, err)
		}
		if !ok {
			break
		}
		if d.Redelivered {
			o.fail("No Phantom", "the message %q was delivered to the deleted host's client", d.Body)
		}
		got = append(got, string(d.Body))
	}
	if !slices.Equal(got, want) {
		o.fail("No Loss", "the new host has the messages %q; want %q", got, want)
	}
}
