package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/mq"
)

// One message in ten is a poison message, which crashes any consumer that receives it. After three
// deliveries it is dead-lettered, so it does not block the queue forever.
func TestQueuePoison(t *testing.T) {
	queues := lab.Queues{
		"work": {Lease: 100 * time.Millisecond, DeliveryLimit: 3, DeadLetters: "dead"},
		"dead": {},
	}
	s := queues.Scenario(
		lab.Producer{Queue: "work", Rate: 20, Poison: 0.1},
		lab.Consumer{Queue: "work", Prefetch: 1, Work: 5 * time.Millisecond, CrashOnPoison: true},
		lab.Consumer{Queue: "work", Prefetch: 1, Work: 5 * time.Millisecond, CrashOnPoison: true},
	)
	s.Seeds = 2
	s.Duration = 6 * time.Second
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
	queues := lab.Queues{"work": {Lease: 100 * time.Millisecond, DeliveryLimit: 2, DeadLetters: "dead"}, "dead": {}}
	queues.RunScript(t, func(t *testing.T, s *lab.Script) {
		work := s.Queue("work")
		work.Publish("a")
		for range 2 {
			work.Receive()
			s.Wait(200 * time.Millisecond)
		}
		assert.Equal(t, []string{"a"}, receiveAll(t, s, "dead"))
	})
}

// A rejected message is dead-lettered.
func TestQueueReject(t *testing.T) {
	queues := lab.Queues{"work": {DeadLetters: "dead"}, "dead": {}}
	queues.RunScript(t, func(t *testing.T, s *lab.Script) {
		work := s.Queue("work")
		work.Publish("a")
		work.Receive().Reject()
		assert.Equal(t, []string{"a"}, receiveAll(t, s, "dead"))
	})
}

// A message is discarded when its TTL expires.
func TestQueueTimeToLive(t *testing.T) {
	queues := lab.Queues{"work": {TTL: 100 * time.Millisecond}}
	queues.RunScript(t, func(t *testing.T, s *lab.Script) {
		work := s.Queue("work")
		work.Publish("a")
		s.Wait(200 * time.Millisecond)
		assert.Empty(t, receiveAll(t, s, "work"))
	})
}

// A full queue drops its oldest message.
func TestQueueMaxLength(t *testing.T) {
	queues := lab.Queues{"work": {MaxLength: 2}}
	queues.RunScript(t, func(t *testing.T, s *lab.Script) {
		work := s.Queue("work")
		work.Publish("a")
		work.Publish("b")
		work.Publish("c")
		assert.Equal(t, []string{"b", "c"}, receiveAll(t, s, "work"))
	})
}

// receiveAll receives up to ten ready messages from a queue and returns their bodies.
func receiveAll(t *testing.T, s *lab.Script, queue string) (messages []string) {
	t.Helper()
	received, err := lab.Ask(s, mq.Receive{Queue: queue, Consumer: 1, Max: 10})
	require.NoError(t, err)
	for _, d := range received.Deliveries {
		messages = append(messages, string(d.Body))
	}
	return messages
}
