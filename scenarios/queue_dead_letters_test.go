package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/mq"
)

// One message in fifty is a poison message, which crashes any consumer that receives it. After three
// deliveries it is dead-lettered, so it does not block the queue forever.
func TestQueuePoison(t *testing.T) {
	queues := lab.Queues{
		"work": {Lease: 100 * time.Millisecond, DeliveryLimit: 3, DeadLetters: "dead"},
		"dead": {},
	}
	s := queues.Scenario(
		lab.Producer{Queue: "work", Rate: 20, Poison: 0.02},
		lab.Consumer{Queue: "work", Prefetch: 1, Work: 5 * time.Millisecond, CrashOnPoison: true},
		lab.Consumer{Queue: "work", Prefetch: 1, Work: 5 * time.Millisecond, CrashOnPoison: true},
	)
	s.Title = "Poison messages crash their consumers"
	s.Seeds = 2
	s.Duration = 15 * time.Second
	s.Expect = []lab.Expectation{
		lab.Check("only poison among the dead letters", func(t *lab.CheckT, r *lab.Result) {
			assert.GreaterOrEqual(t, r.Stats.Exits, 3)
			assert.Positive(t, r.Messages.Dead)
			assert.Zero(t, r.Messages.DeadGood)
			assert.Zero(t, r.Messages.Lost)
		}),
	}
	lab.Test(t, s)
}

// With a prefetch of ten, each consumer crash counts as a failed delivery for all the prefetched
// messages. A poison message therefore causes valid messages to be dead-lettered too.
func TestQueuePoisonPrefetch(t *testing.T) {
	queues := lab.Queues{
		"work": {Lease: 100 * time.Millisecond, DeliveryLimit: 3, DeadLetters: "dead"},
		"dead": {},
	}
	s := queues.Scenario(
		lab.Producer{Queue: "work", Rate: 40, Poison: 0.05},
		lab.Consumer{Queue: "work", Prefetch: 10, Work: 5 * time.Millisecond, CrashOnPoison: true},
		lab.Consumer{Queue: "work", Prefetch: 10, Work: 5 * time.Millisecond, CrashOnPoison: true},
	)
	s.Title = "Poison messages crash consumers that prefetch ten messages"
	s.Seeds = 2
	s.Duration = 6 * time.Second
	s.Expect = []lab.Expectation{
		lab.Check("good messages among the dead letters", func(t *lab.CheckT, r *lab.Result) {
			assert.Positive(t, r.Messages.DeadGood)
			assert.Zero(t, r.Messages.Lost)
		}),
	}
	lab.Test(t, s)
}

// A message that reaches the delivery limit is dead-lettered.
func TestQueueDeliveryLimit(t *testing.T) {
	scenario := lab.Scenario{Title: "A message reaches its delivery limit", Workload: lab.Messaging{HashEvery: 1}.Workload()}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		dead := s.Queue("dead")
		work := s.Queue("work", mq.QueueOptions{Lease: 100 * time.Millisecond, DeliveryLimit: 2, DeadLetters: "dead"})
		work.Publish("a")
		for range 2 {
			work.Receive()
			s.Wait(200 * time.Millisecond)
		}
		assert.Equal(t, []string{"a"}, receiveAll(t, dead))
	})
}

// A rejected message is dead-lettered.
func TestQueueReject(t *testing.T) {
	scenario := lab.Scenario{Title: "A consumer rejects a message", Workload: lab.Messaging{HashEvery: 1}.Workload()}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		dead := s.Queue("dead")
		work := s.Queue("work", mq.QueueOptions{DeadLetters: "dead"})
		work.Publish("a")
		work.Receive().Reject()
		assert.Equal(t, []string{"a"}, receiveAll(t, dead))
	})
}

// A message is discarded when its TTL expires.
func TestQueueTimeToLive(t *testing.T) {
	scenario := lab.Scenario{Title: "A message outlives its TTL", Workload: lab.Messaging{HashEvery: 1}.Workload()}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		work := s.Queue("work", mq.QueueOptions{TTL: 100 * time.Millisecond})
		work.Publish("a")
		s.Wait(200 * time.Millisecond)
		assert.Empty(t, receiveAll(t, work))
	})
}

// A full queue drops its oldest message.
func TestQueueMaxLength(t *testing.T) {
	scenario := lab.Scenario{Title: "A producer publishes to a full queue", Workload: lab.Messaging{HashEvery: 1}.Workload()}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		work := s.Queue("work", mq.QueueOptions{MaxLength: 2})
		work.Publish("a")
		work.Publish("b")
		work.Publish("c")
		assert.Equal(t, []string{"b", "c"}, receiveAll(t, work))
	})
}

// receiveAll receives the messages that are ready in a queue, and returns their bodies.
func receiveAll(t *testing.T, q *lab.ScriptQueue) (bodies []string) {
	t.Helper()
	for {
		message, err := q.TryReceive()
		require.NoError(t, err)
		if message == nil {
			return bodies
		}
		bodies = append(bodies, message.Text)
	}
}
