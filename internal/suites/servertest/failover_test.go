package servertest

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq/broker"
	"quorumlab/node"
	"quorumlab/sim"
)

// In each failover scenario, S1 is the leader when the fault starts.
const (
	faultStart = 8 * time.Second
	faultEnd   = faultStart + 14*time.Second
)

// failoverScenario describes a fault, and the service that the clients of S2 and S3 must receive
// during it.
type failoverScenario struct {
	name    string
	faults  sim.Schedule
	silence func(o *operator) // if not nil, called at faultStart

	maxWait         time.Duration // if not zero, the limit on the time between two publisher confirms
	reachable       bool          // the servers are only slow, so no server may consider another silent
	keepsLeader     bool          // no election may take place
	mayLoseSessions bool          // the servers may close their client connections

	messageBytes int
	exhaustive   bool
}

func failoverScenarios() []failoverScenario {
	during := sim.Between(faultStart, faultEnd)
	silenceAll := func(d time.Duration) func(*operator) {
		return func(o *operator) {
			for _, m := range o.members {
				m.proxy.silence(d)
			}
		}
	}
	slowFollowers := func(factor float64) sim.Schedule { // a sync normally takes about 1 ms
		return sim.Schedule{sim.SlowDisk{Span: during, Target: "S2", Factor: factor}, sim.SlowDisk{Span: during, Target: "S3", Factor: factor}}
	}
	return []failoverScenario{
		{name: "isolated-leader", maxWait: 3 * time.Second, exhaustive: true, faults: sim.Schedule{sim.Partition{Span: during, Side: "S1"}}},
		{name: "leader-cannot-send", maxWait: 3 * time.Second, exhaustive: true, faults: sim.Schedule{sim.Partition{Span: during, Side: "S1", Direction: sim.Outward}}},
		{name: "leader-cannot-receive", maxWait: 4 * time.Second, faults: sim.Schedule{sim.Partition{Span: during, Side: "S1", Direction: sim.Inward}}},
		// Only inbound connections go silent; those that the leader dialled still work both ways.
		{name: "leader-port-silent", maxWait: 4 * time.Second, silence: func(o *operator) { o.members[0].proxy.silence(faultEnd - faultStart) }},
		{name: "silent-connections", maxWait: 8 * time.Second, silence: silenceAll(time.Second)},
		// The silence lasts long enough to also affect the first attempts to reconnect.
		{name: "silent-new-connections", maxWait: 13 * time.Second, mayLoseSessions: true, silence: silenceAll(6 * time.Second)},
		{name: "slow-disks", reachable: true, keepsLeader: true, exhaustive: true, faults: slowFollowers(200)},
		// Responses are so late that the protocol's quorum check may depose the leader.
		{name: "stalled-disks", reachable: true, mayLoseSessions: true, faults: slowFollowers(4000)},
		{name: "overload", reachable: true, keepsLeader: true, mayLoseSessions: true, messageBytes: 500 << 10, exhaustive: true, faults: sim.Schedule{
			sim.SlowCPU{Span: during, Target: sim.All, PerMessage: sim.Exponential(5 * time.Millisecond)},
			sim.Bandwidth{Span: during, BytesPerSecond: 2 << 20},
		}},
	}
}

// TestFailover checks the failover times in docs/server/serve.md, and checks that slow servers do
// not cause elections. The two protocols alternate between the scenarios.
func TestFailover(t *testing.T) {
	testflags.OnlySlow(t)
	for i, s := range failoverScenarios() {
		if !s.exhaustive {
			testOperatorScenario(t, operatorScenario{name: s.name, work: s.run, faults: s.faults}, broker.Protocols()[i%2], 1)
		}
	}
}

// TestFailoverExhaustive runs every scenario with both protocols and more seeds.
func TestFailoverExhaustive(t *testing.T) {
	testflags.OnlyExhaustive(t)
	for _, s := range failoverScenarios() {
		for _, protocol := range broker.Protocols() {
			testOperatorScenario(t, operatorScenario{name: s.name, work: s.run, faults: s.faults}, protocol, 3)
		}
	}
}

var silenceWarning = regexp.MustCompile(`closing a silent connection|no messages are arriving`)

func (s failoverScenario) run(o *operator) {
	o.proxied = s.silence != nil
	o.bootstrap(1, 100)
	o.makeLeader(o.members[0])
	// Vary the phase of the publishers relative to the fault.
	time.Sleep(faultStart - between(o.r, time.Second/2, time.Second) - now())
	if now() > faultStart || !o.members[0].running.Queue().Leads() {
		o.fail("Something Is Checked", "S1 is not the leader at %v", faultStart)
	}
	var publishers []*steadyPublisher
	for _, m := range o.members[1:] {
		p := &steadyPublisher{confirmedAt: now()}
		publishers = append(publishers, p)
		go p.run(o, m, max(s.messageBytes, 100))
	}
	time.Sleep(faultStart - now())
	o.announce(s.name)
	if s.silence != nil {
		s.silence(o)
	}
	leaderChanges := o.countLeaderChanges(faultEnd)
	var wait time.Duration
	var lost int
	for _, p := range publishers {
		wait = max(wait, p.longestWait, now()-p.confirmedAt)
		lost += p.lostConnections
	}
	outcome := fmt.Sprintf("longest wait %v, %d lost connections, %d leader changes", wait.Round(time.Millisecond), lost, leaderChanges)
	fmt.Println(outcome)
	switch {
	case s.maxWait > 0 && wait > s.maxWait:
		o.fail("Service Goes On", "clients must wait at most %v: %s", s.maxWait, outcome)
	case lost > 0 && !s.mayLoseSessions:
		o.fail("Service Goes On", "healthy servers must keep their clients: %s", outcome)
	case leaderChanges > 0 && s.keepsLeader:
		o.fail("Stable Leader", "slow servers must not cause an election: %s", outcome)
	case wait < time.Second/2:
		o.fail("Something Is Checked", "the fault had no effect: %s", outcome)
	}
	for _, m := range o.members {
		if warning := silenceWarning.FindString(m.log.String()); s.reachable && warning != "" {
			o.fail("Stable Leader", "S%d mistook a slow server for a silent one: %s", m.id, warning)
		}
		o.publish(m, 1, 100)
	}
	o.checkMessages(o.members[0])
}

// countLeaderChanges counts how often the leader changes or steps down, until the given time.
func (o *operator) countLeaderChanges(until time.Duration) (changes int) {
	for last := node.ID(1); now() < until; time.Sleep(pollInterval) {
		var current node.ID
		for _, m := range o.members {
			if m.running.Queue().Leads() {
				current = node.ID(m.id)
			}
		}
		if current != last && last != 0 {
			changes++
		}
		last = current
	}
	return changes
}

// steadyPublisher publishes one message at a time over a long-lived AMQP connection.
type steadyPublisher struct {
	confirmedAt     time.Duration
	longestWait     time.Duration
	lostConnections int
}

const publishInterval = 200 * time.Millisecond

func (p *steadyPublisher) run(o *operator, m *machine, length int) {
	for now() < faultEnd {
		if p.publish(o, m, length) != nil {
			p.lostConnections++
			time.Sleep(publishInterval)
		}
	}
}

// publish connects to a server, and publishes until the fault ends or the connection fails.
func (p *steadyPublisher) publish(o *operator, m *machine, length int) error {
	socket, client, channel, err := o.stayAt(m).connectAMQP()
	if err != nil {
		return err
	}
	defer socket.Close()
	if err := channel.Confirm(false); err != nil {
		return err
	}
	for now() < faultEnd {
		sent := o.send(socket, ordersQueue, length)
		response, err := channel.PublishWithDeferredConfirm("", ordersQueue, false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: sent.body()})
		if err != nil || !response.Wait() {
			return errUnconfirmed
		}
		p.longestWait = max(p.longestWait, now()-p.confirmedAt)
		p.confirmedAt = now()
		sent.confirmed = now()
		time.Sleep(publishInterval)
	}
	return client.Close()
}
