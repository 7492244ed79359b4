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

// In these scenarios the queue keeps its promises, but the result may surprise its users.

// A consumer is cut off before it can acknowledge, so the other one does the same work again.
func TestQueueLostAcknowledgement(t *testing.T) {
	run(t, messaging(lab.Scenario{
		Name:     "queue-lost-acknowledgement",
		Servers:  3,
		World:    sim.Config{Network: sim.Network{Latency: sim.Constant(ms)}},
		Duration: 6 * time.Second,
		Faults: func(r *rand.Rand, _ int) (faults sim.Schedule) {
			for _, at := range []time.Duration{1000 * ms, 2500 * ms, 4000 * ms} {
				start := soonAfter(r, at)
				faults = append(faults, sim.Partition{Span: sim.Between(start, start+800*ms), Side: "C2", Other: sim.All})
			}
			return faults
		},
	},
		[]mq.Command{mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{Lease: 300 * ms}}},
		publisher(1, 120),
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 8, Think: 60 * ms}},
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 8, Think: 60 * ms}},
	), func(t *testing.T, r *lab.Result) {
		assert.Positive(t, r.Messages.WorkedTwice())
		assert.Zero(t, r.Messages.Lost)
	})
}

// A consumer is paused for longer than its lease. The queue refuses its acknowledgements, but the
// work has been done twice.
func TestQueueSlowConsumer(t *testing.T) {
	run(t, messaging(lab.Scenario{
		Name:     "queue-slow-consumer",
		Servers:  3,
		World:    dataCentre,
		Duration: 3 * time.Second,
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			start := soonAfter(r, time.Second)
			return sim.Schedule{sim.Pause{Span: sim.Between(start, start+800*ms), Target: "C2"}}
		},
	},
		[]mq.Command{mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{Lease: 200 * ms}}},
		publisher(1, 120),
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 8, Think: 60 * ms}},
		client{lab.Receiver{Queue: "work"}, lab.Load{Sessions: 8, Think: 60 * ms}},
	), func(t *testing.T, r *lab.Result) {
		assert.Positive(t, r.Messages.Refused)
		assert.Positive(t, r.Messages.WorkedTwice())
	})
}

// With at-most-once delivery, crashing consumers lose messages. The history is still linearizable.
func TestQueueUnknownReceive(t *testing.T) {
	run(t, messaging(lab.Scenario{
		Name:     "queue-unknown-receive",
		Servers:  3,
		World:    sim.Config{Network: sim.Network{Latency: sim.Constant(5 * ms)}},
		Duration: 3 * time.Second,
		Faults: func(r *rand.Rand, _ int) (faults sim.Schedule) {
			for _, consumer := range []sim.Target{"C3", "C4", "C5", "C6"} {
				for i := range time.Duration(6) {
					start := soonAfter(r, 300*ms+i*450*ms)
					faults = append(faults, sim.Crash{Span: sim.Between(start, start+50*ms), Target: consumer})
				}
			}
			return faults
		},
	},
		[]mq.Command{mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{Contract: mq.AtMostOnce}}},
		publisher(1, 150),
		publisher(2, 150),
		client{lab.Receiver{Queue: "work", Poll: 5 * ms}, lab.Load{Sessions: 8}},
		client{lab.Receiver{Queue: "work", Poll: 5 * ms}, lab.Load{Sessions: 8}},
		client{lab.Receiver{Queue: "work", Poll: 5 * ms}, lab.Load{Sessions: 8}},
		client{lab.Receiver{Queue: "work", Poll: 5 * ms}, lab.Load{Sessions: 8}},
	), func(t *testing.T, r *lab.Result) {
		assert.Positive(t, r.Messages.Lost)
		assert.Zero(t, r.Messages.Duplicated)
	})
}

// A queue with one message is used as a lock. When the holder is paused, two clients hold the lock.
func TestQueueAsMutex(t *testing.T) {
	run(t, messaging(lab.Scenario{
		Name:     "queue-as-mutex",
		Servers:  3,
		World:    dataCentre,
		Duration: 8 * time.Second,
		Faults: func(r *rand.Rand, _ int) (faults sim.Schedule) {
			for i := range time.Duration(40) {
				start := soonAfter(r, 200*ms+i*180*ms)
				faults = append(faults, sim.Pause{Span: sim.Between(start, start+300*ms), Target: oneOf(r, "C2", "C3")})
			}
			return faults
		},
	},
		[]mq.Command{mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{Lease: 150 * ms, DeliveryLimit: mq.NoDeliveryLimit}}},
		client{lab.Publisher{ProducerConfig: mq.ProducerConfig{Producer: 1, Key: "work"}}, lab.Load{Calls: []lab.Call{{At: 10 * ms, Number: 1}}}},
		client{lab.Receiver{Queue: "work", Return: 1, Poll: 5 * ms}, lab.Load{Sessions: 1, Think: 60 * ms}},
		client{lab.Receiver{Queue: "work", Return: 1, Poll: 5 * ms}, lab.Load{Sessions: 1, Think: 60 * ms}},
	), func(t *testing.T, r *lab.Result) {
		assert.Positive(t, r.Messages.WorksAtOnce())
	})
}
