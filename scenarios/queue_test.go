package scenarios_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/sim"
)

// Two publishers and two consumers, without faults. Every message is delivered once.
func TestQueueSteady(t *testing.T) {
	run(t, messaging(lab.Scenario{
		Name:     "queue-steady",
		Servers:  3,
		World:    dataCentre,
		Duration: 3 * time.Second,
		Faults:   noFaults,
	},
		[]mq.Command{mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{Lease: time.Second}}},
		publisher(1, 60),
		publisher(2, 60),
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 4, Think: 10 * ms}},
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 4, Think: 10 * ms}},
	), func(t *testing.T, r *lab.Result) {
		assert.GreaterOrEqual(t, r.Messages.Delivered, 100)
		assert.Zero(t, r.Messages.Duplicated)
		assert.Zero(t, r.Messages.Lost)
	})
}

// Consumers crash before they acknowledge. When the leases end, their messages are delivered again.
func TestQueueConsumerCrash(t *testing.T) {
	run(t, messaging(lab.Scenario{
		Name:     "queue-consumer-crash",
		Servers:  3,
		World:    dataCentre,
		Duration: 3 * time.Second,
		Faults: func(r *rand.Rand, _ int) (faults sim.Schedule) {
			for _, at := range []time.Duration{500 * ms, 1200 * ms, 1900 * ms} {
				start := soonAfter(r, at)
				faults = append(faults, sim.Crash{Span: sim.Between(start, start+300*ms), Target: oneOf(r, "C3", "C4", "C5")})
			}
			return faults
		},
	},
		[]mq.Command{mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{Lease: 500 * ms}}},
		publisher(1, 60),
		publisher(2, 60),
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 8, Think: 100 * ms}},
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 8, Think: 100 * ms}},
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 8, Think: 100 * ms}},
	), func(t *testing.T, r *lab.Result) {
		assert.GreaterOrEqual(t, r.Stats.Crashes, 2)
		assert.NotEmpty(t, r.Messages.Redelivered)
		assert.Zero(t, r.Messages.Lost)
	})
}

// The leader crashes, and the next one is cut off. No confirmed message is lost.
func TestQueueFailover(t *testing.T) {
	run(t, messaging(lab.Scenario{
		Name:     "queue-failover",
		Servers:  5,
		World:    dataCentre,
		Duration: 4 * time.Second,
		Settings: lab.Settings{SnapshotEvery: 100},
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			first, second := soonAfter(r, 800*ms), soonAfter(r, 2200*ms)
			return sim.Schedule{
				sim.Crash{Span: sim.Between(first, first+time.Second), Target: sim.Leader},
				sim.Partition{Span: sim.Between(second, second+time.Second), Side: sim.Leader, Other: sim.All + "+" + sim.Clients},
			}
		},
	},
		[]mq.Command{mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{Lease: 500 * ms}}},
		publisher(1, 50),
		publisher(2, 50),
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 4, Think: 10 * ms}},
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 4, Think: 10 * ms}},
	), func(t *testing.T, r *lab.Result) {
		assert.GreaterOrEqual(t, r.LeaderChanges(), 2)
		assert.Zero(t, r.Messages.Lost)
	})
}

// client is a client of the message queue. The first is the machine C1, the second C2, and so on.
type client struct {
	role lab.Role
	load lab.Load // a consumer holds Sessions messages at a time, and works on each for the time Think
}

// publisher returns a client that publishes to the queue "work".
func publisher(name mq.ProducerID, perSecond float64) client {
	return client{lab.Publisher{ProducerConfig: mq.ProducerConfig{Producer: name, Key: "work", Batch: 4}}, lab.Load{Rate: perSecond}}
}

// messaging returns the scenario with queues or logs, and their clients.
func messaging(s lab.Scenario, declarations []mq.Command, clients ...client) lab.Scenario {
	m := lab.Messaging{Declarations: declarations, HashEvery: 1}
	for _, c := range clients {
		m.Roles, s.Clients = append(m.Roles, c.role), append(s.Clients, c.load)
	}
	s.Workload = m.Workload()
	return s
}
