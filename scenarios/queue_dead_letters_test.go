package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/mq"
)

// One message in ten crashes every consumer that receives it. After three deliveries it becomes a
// dead letter.
func TestQueuePoison(t *testing.T) {
	run(t, poisoned("queue-poison", 20, 0.1, 1), func(t *testing.T, r *lab.Result) {
		assert.GreaterOrEqual(t, r.Stats.Exits, 3)
		assert.Positive(t, r.Messages.Dead)
		assert.Zero(t, r.Messages.DeadGood)
		assert.Zero(t, r.Messages.Lost)
	})
}

// If consumers fetch ten messages at a time, a poisoned message takes good ones with it.
func TestQueuePoisonPrefetch(t *testing.T) {
	run(t, poisoned("queue-poison-prefetch", 80, 0.05, 10), func(t *testing.T, r *lab.Result) {
		assert.Positive(t, r.Messages.DeadGood)
		assert.Zero(t, r.Messages.Lost)
	})
}

// poisoned returns a scenario in which a share of the messages crashes their consumers.
func poisoned(name string, perSecond, share float64, prefetch int) lab.Scenario {
	return messaging(lab.Scenario{Name: name, Servers: 3, World: dataCentre, Duration: 6 * time.Second, Faults: noFaults},
		[]mq.Command{
			mq.DeclareQueue{Queue: "dead", Options: mq.QueueOptions{DeliveryLimit: mq.NoDeliveryLimit}},
			mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{Lease: 100 * ms, DeliveryLimit: 3, DeadLetters: "dead"}},
		},
		client{lab.Publisher{ProducerConfig: mq.ProducerConfig{Producer: 1, Key: "work"}, Poison: share}, lab.Load{Rate: perSecond}},
		client{lab.Receiver{Queue: "work", CrashOnPoison: true}, lab.Load{Sessions: prefetch, Think: 5 * ms}},
		client{lab.Receiver{Queue: "work", CrashOnPoison: true}, lab.Load{Sessions: prefetch, Think: 5 * ms}},
		client{lab.Receiver{Queue: "dead"}, lab.Load{Sessions: 1, Think: 5 * ms}},
	)
}

// A message that is delivered too often becomes a dead letter.
func TestQueueDeliveryLimit(t *testing.T) {
	script(t, broker, func(t *testing.T, s *lab.Script) {
		_, err := lab.Ask(s, mq.DeclareQueue{Queue: "dead"})
		require.NoError(t, err)
		declare(t, s, mq.QueueOptions{Lease: 100 * ms, DeliveryLimit: 2, DeadLetters: "dead"})
		publish(t, s, "work", "a")
		for range 2 {
			receive(t, s, "work", 1)
			s.Wait(200 * ms)
		}
		got, _ := receive(t, s, "dead", 1)
		assert.Equal(t, []string{"a"}, got)
	})
}

// A rejected message becomes a dead letter.
func TestQueueReject(t *testing.T) {
	script(t, broker, func(t *testing.T, s *lab.Script) {
		_, err := lab.Ask(s, mq.DeclareQueue{Queue: "dead"})
		require.NoError(t, err)
		declare(t, s, mq.QueueOptions{DeadLetters: "dead"})
		publish(t, s, "work", "a")
		_, leases := receive(t, s, "work", 1)
		require.NoError(t, lab.Tell(s, mq.Reject{Queue: "work", Consumer: 1, Leases: leases}))
		got, _ := receive(t, s, "dead", 1)
		assert.Equal(t, []string{"a"}, got)
	})
}

// A message that waits too long is gone.
func TestQueueTimeToLive(t *testing.T) {
	script(t, broker, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{TTL: 100 * ms})
		publish(t, s, "work", "a")
		s.Wait(200 * ms)
		got, _ := receive(t, s, "work", 1)
		assert.Empty(t, got)
	})
}

// A full queue drops its oldest message.
func TestQueueMaxLength(t *testing.T) {
	script(t, broker, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{MaxLength: 2})
		publish(t, s, "work", "a", "b", "c")
		got, _ := receive(t, s, "work", 1)
		assert.Equal(t, []string{"b", "c"}, got)
	})
}
