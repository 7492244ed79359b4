package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/sim"
)

// Two producers and two consumers run without faults. No lease expires, so every message is
// delivered exactly once.
func TestQueueSteady(t *testing.T) {
	queues := lab.Queues{"work": {Lease: time.Second}}
	s := queues.Scenario(
		lab.Producer{Queue: "work", Rate: 60},
		lab.Producer{Queue: "work", Rate: 60},
		lab.Consumer{Queue: "work", Prefetch: 4, Work: 10 * time.Millisecond, Parallel: true},
		lab.Consumer{Queue: "work", Prefetch: 4, Work: 10 * time.Millisecond, Parallel: true},
	)
	s.Title = "Two producers and two consumers run without faults"
	s.Seeds = 2
	s.Duration = 3 * time.Second
	s.Expect = []lab.Expectation{
		lab.AnswersWithin(sim.Between(time.Second, 3*time.Second), 50*time.Millisecond),
		lab.Check("each message once", func(t *lab.CheckT, r *lab.Result) {
			assert.GreaterOrEqual(t, r.Messages.Delivered, 100)
			assert.Zero(t, r.Messages.Duplicated)
			assert.Zero(t, r.Messages.Lost)
		}),
	}
	lab.Test(t, s)
}

// Consumers crash before acknowledging their messages, which are redelivered when the leases
// expire.
func TestQueueConsumerCrash(t *testing.T) {
	queues := lab.Queues{"work": {Lease: 500 * time.Millisecond}}
	s := queues.Scenario(
		lab.Producer{Queue: "work", Rate: 60},
		lab.Consumer{Queue: "work", Prefetch: 8, Work: 100 * time.Millisecond, ConstantWork: true, Parallel: true}, // C2
		lab.Consumer{Queue: "work", Prefetch: 8, Work: 100 * time.Millisecond, ConstantWork: true, Parallel: true}, // C3
	)
	s.Title = "Consumers crash before acknowledging their messages"
	s.Seeds = 2
	s.Schedule = sim.Schedule{
		sim.Crash{Span: sim.Between(time.Second, 1300*time.Millisecond), Target: "C2"},
		sim.Crash{Span: sim.Between(2*time.Second, 2300*time.Millisecond), Target: "C3"},
	}
	s.Expect = []lab.Expectation{
		lab.Check("redeliveries, and no loss", func(t *lab.CheckT, r *lab.Result) {
			assert.NotEmpty(t, r.Messages.Redelivered)
			assert.Zero(t, r.Messages.Lost)
		}),
	}
	lab.Test(t, s)
}

// The leader crashes, and its successor is later isolated. No confirmed message is lost, because
// each is stored on a majority.
func TestQueueFailover(t *testing.T) {
	queues := lab.Queues{"work": {Lease: 500 * time.Millisecond}}
	s := queues.Scenario(
		lab.Producer{Queue: "work", Rate: 30},
		lab.Consumer{Queue: "work", Prefetch: 4, Work: 10 * time.Millisecond, Parallel: true},
		lab.Consumer{Queue: "work", Prefetch: 4, Work: 10 * time.Millisecond, Parallel: true},
	)
	s.Title = "When the queue's leader fails, another server takes over"
	s.Seeds = 2
	s.Servers = 5
	s.Settings.SnapshotEvery = 100
	s.Schedule = sim.Schedule{
		sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader},
		sim.Partition{Span: sim.Between(3*time.Second, 4*time.Second), Side: sim.Leader, Other: sim.All + "+" + sim.Clients},
	}
	s.Expect = []lab.Expectation{
		lab.AnswersWithin(sim.Between(time.Second, 5*time.Second), time.Second),
		lab.CaughtUpBy(5*time.Second, sim.All),
		lab.Check("two new leaders, and no loss", func(t *lab.CheckT, r *lab.Result) {
			assert.GreaterOrEqual(t, r.LeaderChanges(), 2)
			assert.Zero(t, r.Messages.Lost)
		}),
	}
	lab.Test(t, s)
}
