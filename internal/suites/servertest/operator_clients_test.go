package servertest

import (
	"errors"
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"quorumlab/host"
	"quorumlab/node"
	"quorumlab/rsm"
)

// If the queue trusted an incorrect clock, all of the test's data would expire: messages after
// ordersTTL, and the device's session after an hour.
const (
	ordersQueue = "orders"
	ordersTTL   = 10 * time.Minute
)

// at returns a well-behaved client of the given server.
func (o *operator) at(m *machine) clientStep {
	return clientStep{Machine: o.client, r: o.r, server: m.id}.withAmpleTime()
}

// stayAt is like at, but the client keeps its connection for a minute.
func (o *operator) stayAt(m *machine) clientStep {
	step := o.at(m)
	step.stay = time.Minute
	return step
}

// retry repeats a task until it succeeds, and fails the run if that takes too long.
func (o *operator) retry(promise, what string, task func() error) {
	deadline := now() + recoveryTimeout
	for {
		err := task()
		if err == nil {
			return
		}
		if now() > deadline {
			o.fail(promise, "%s: %v", what, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// publish publishes messages through a server, and waits for their confirms.
func (o *operator) publish(m *machine, count, length int) {
	o.retry("Service Goes On", fmt.Sprintf("S%d did not confirm a message", m.id), func() error {
		socket, client, channel, err := o.at(m).connectAMQP()
		if err != nil {
			return errors.Join(err, m.exitErr)
		}
		defer socket.Close()
		_, err = channel.QueueDeclare(ordersQueue, true, false, false, false, amqp.Table{"x-message-ttl": ordersTTL.Milliseconds()})
		if err := errors.Join(err, channel.Confirm(false)); err != nil {
			return err
		}
		for ; count > 0; count-- {
			sent := o.send(socket, ordersQueue, length)
			answer, err := channel.PublishWithDeferredConfirm("", ordersQueue, false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: sent.body()})
			if err != nil || !answer.Wait() {
				return errors.Join(err, errUnconfirmed)
			}
			sent.confirmed = now()
		}
		return client.Close()
	})
}

// checkMessages reads the whole queue without acknowledging anything.
func (o *operator) checkMessages(m *machine) {
	var bodies [][]byte
	o.retry("Service Goes On", fmt.Sprintf("S%d did not deliver messages", m.id), func() error {
		socket, client, channel, err := o.at(m).connectAMQP()
		if err != nil {
			return err
		}
		defer socket.Close()
		for bodies = nil; ; {
			d, ok, err := channel.Get(ordersQueue, false)
			if refusal, refused := errors.AsType[*amqp.Error](err); refused && refusal.Code == amqp.NotFound {
				return nil // the checks below report every message as lost
			}
			if err != nil {
				return err
			}
			if !ok {
				return client.Close()
			}
			bodies = append(bodies, d.Body)
		}
	})
	found := make(map[*message]bool)
	var last *message // the most recently sent of the confirmed messages delivered so far
	for _, body := range bodies {
		got := o.find(body)
		if got == nil || got.forbidden != "" {
			o.fail("No Phantom", "S%d delivered a message that was never sent to this cluster: %.20q", m.id, body)
		}
		// Messages that were in flight at the same time may be stored in either order.
		if got.confirmed > 0 && last != nil && got.number < last.number && got.confirmed <= last.sent {
			o.fail("Order", "S%d delivered %v after message %d", m.id, got, last.number)
		}
		if got.confirmed > 0 && (last == nil || got.number > last.number) {
			last = got
		}
		found[got] = true
	}
	for _, sent := range o.messages {
		if sent.confirmed > 0 && sent.forbidden == "" && !found[sent] {
			o.fail("No Loss", "S%d has %d messages, but not %v", m.id, len(bodies), sent)
		}
	}
}

// checkSession connects and disconnects an MQTT device. After the first call, the device's session
// must still exist.
func (o *operator) checkSession(m *machine) {
	o.retry("Service Goes On", fmt.Sprintf("S%d did not accept the device's connection", m.id), func() error {
		socket, err := o.at(m).dial(mqttPort)
		if err != nil {
			return err
		}
		defer socket.Close()
		client, present, err := connect5(socket, &o.device, 10, func(delivery) {})
		if err != nil {
			return err
		}
		if o.device.exists && !present {
			o.fail("No Loss", "S%d lost the device's session", m.id)
		}
		o.device.exists = true
		client.disconnect()
		client.close()
		time.Sleep(100 * time.Millisecond) // lets the server store the disconnection time
		return nil
	})
}

// makeLeader transfers leadership to m, so that all responses come from m's replica.
func (o *operator) makeLeader(m *machine) {
	peers := make(map[node.ID]string)
	for _, member := range o.members {
		peers[node.ID(member.id)] = o.client.Endpoint(member.id, o.peerPort)
	}
	client, err := host.Start(host.Config{ID: 5000, Peers: peers, Handler: func(env node.Env) node.Handler {
		return &leaderChooser{env: env, members: o.members, leader: node.ID(m.id)}
	}})
	must(err)
	defer client.Stop()
	o.retry("Server Returns", fmt.Sprintf("S%d did not become leader", m.id), func() error {
		if m.running == nil || !m.running.Queue().Leads() {
			return fmt.Errorf("its exit error is %v, and its log is %q", m.exitErr, &m.log)
		}
		return nil
	})
}

// leaderChooser repeatedly sends a leadership transfer request to every member.
type leaderChooser struct {
	env     node.Env
	members []*machine
	leader  node.ID
}

func (l *leaderChooser) Start() { l.env.SetTimer(0, pollInterval) }

func (l *leaderChooser) Timeout(node.Timer) {
	for _, m := range l.members {
		l.env.Send(node.ID(m.id), rsm.TransferLeadership{To: l.leader})
	}
	l.env.SetTimer(0, 300*time.Millisecond)
}

func (*leaderChooser) Receive(node.ID, node.Message) {}

func (*leaderChooser) Synced(node.Sync, error) {}
