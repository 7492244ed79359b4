package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/sim"
)

// In these scenarios, the queue meets its guarantees, but the results may still surprise its users.

// A consumer is partitioned before it can acknowledge its messages, so the other consumer processes
// them again.
func TestQueueLostAcknowledgement(t *testing.T) {
	queues := lab.Queues{"work": {Lease: 300 * time.Millisecond}}
	s := queues.Scenario(
		lab.Producer{Queue: "work", Rate: 40},
		lab.Consumer{Queue: "work", Prefetch: 8, Work: 200 * time.Millisecond, ConstantWork: true, Parallel: true}, // C2
		lab.Consumer{Queue: "work", Prefetch: 8, Work: 200 * time.Millisecond, ConstantWork: true, Parallel: true}, // C3
	)
	s.Title = "A consumer is partitioned before it can acknowledge"
	s.Seeds = 2
	s.Schedule = sim.Schedule{
		sim.Partition{Span: sim.Between(time.Second, 2*time.Second), Side: "C2", Other: sim.All},
		sim.Partition{Span: sim.Between(3*time.Second, 4*time.Second), Side: "C2", Other: sim.All},
	}
	s.Expect = []lab.Expectation{
		lab.Check("repeated work, and no loss", func(t *lab.CheckT, r *lab.Result) {
			assert.Positive(t, r.Messages.WorkedTwice())
			assert.Zero(t, r.Messages.Lost)
		}),
	}
	lab.Test(t, s)
}

// A consumer is paused for longer than its lease. The queue rejects its late acknowledgements, but
// the messages have still been processed twice.
func TestQueueSlowConsumer(t *testing.T) {
	queues := lab.Queues{"work": {Lease: 200 * time.Millisecond}}
	s := queues.Scenario(
		lab.Producer{Queue: "work", Rate: 30},
		lab.Consumer{Queue: "work", Prefetch: 8, Work: 20 * time.Millisecond, Parallel: true}, // C2
		lab.Consumer{Queue: "work", Prefetch: 8, Work: 20 * time.Millisecond, Parallel: true}, // C3
	)
	s.Title = "A consumer is paused for longer than its lease"
	s.Seeds = 2
	s.Schedule = sim.Schedule{
		sim.Pause{Span: sim.Between(time.Second, 2*time.Second), Target: "C2"},
	}
	s.Expect = []lab.Expectation{
		lab.Check("late acknowledgements of repeated work", func(t *lab.CheckT, r *lab.Result) {
			assert.Positive(t, r.Messages.Refused)
			assert.Positive(t, r.Messages.WorkedTwice())
		}),
	}
	lab.Test(t, s)
}

// With at-most-once delivery, the queue deletes a message as soon as it is sent. A consumer crash
// therefore loses messages, even though the history is linearizable.
func TestQueueUnknownReceive(t *testing.T) {
	queues := lab.Queues{"work": {Contract: mq.AtMostOnce}}
	s := queues.Scenario(
		lab.Producer{Queue: "work", Rate: 30},
		lab.Consumer{Queue: "work", Prefetch: 8, Work: 5 * time.Millisecond, Parallel: true}, // C2
	)
	s.Title = "A consumer of an at-most-once queue crashes"
	s.Seeds = 2
	s.Schedule = sim.Schedule{
		sim.Crash{Span: sim.Between(1500*time.Millisecond, 2500*time.Millisecond), Target: "C2"},
	}
	s.Expect = []lab.Expectation{
		lab.Check("losses, and no duplicates", func(t *lab.CheckT, r *lab.Result) {
			assert.Positive(t, r.Messages.Lost)
			assert.Zero(t, r.Messages.Duplicated)
		}),
	}
	lab.Test(t, s)
}

// A queue with a single message is used as a lock. A paused holder does not notice that its lease
// has expired, so two clients hold the lock at the same time.
func TestQueueAsMutex(t *testing.T) {
	options := mq.QueueOptions{Lease: 150 * time.Millisecond, DeliveryLimit: mq.NoDeliveryLimit}
	holder := lab.Receiver{Queue: "lock", Return: 1, ConstantWork: true}
	holding := lab.Load{Sessions: 1, Think: 60 * time.Millisecond}
	lab.Test(t, lab.Scenario{
		Title: "The holder of a lock is paused for longer than its lease",
		Workload: lab.Messaging{
			Declarations: []mq.Command{mq.DeclareQueue{Queue: "lock", Options: options}},
			Roles:        []lab.Role{lab.Publisher{ProducerConfig: mq.ProducerConfig{Producer: 1, Key: "lock"}}, holder, holder},
		}.Workload(),
		Clients: []lab.Load{{Calls: []lab.Call{{At: 10 * time.Millisecond, Number: 1}}}, holding, holding},
		Seeds:   2,
		Schedule: sim.Schedule{
			sim.Pause{Span: sim.Between(time.Second, 1500*time.Millisecond), Target: "C3"},
			sim.Pause{Span: sim.Between(2*time.Second, 2500*time.Millisecond), Target: "C2"},
			sim.Pause{Span: sim.Between(3*time.Second, 3500*time.Millisecond), Target: "C3"},
			sim.Pause{Span: sim.Between(4*time.Second, 4500*time.Millisecond), Target: "C2"},
			sim.Pause{Span: sim.Between(5*time.Second, 5500*time.Millisecond), Target: "C3"},
			sim.Pause{Span: sim.Between(6*time.Second, 6500*time.Millisecond), Target: "C2"},
		},
		Expect: []lab.Expectation{
			lab.Check("two holders at once", func(t *lab.CheckT, r *lab.Result) {
				assert.Positive(t, r.Messages.WorksAtOnce())
			}),
		},
	})
}
