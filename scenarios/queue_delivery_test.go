package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/sim"
)

// Messages are delivered in the order in which they were published.
func TestQueueOrder(t *testing.T) {
	broker.RunScript(t, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{})
		publish(t, s, "work", "a", "b", "c")
		got, _ := receive(t, s, "work", 1)
		assert.Equal(t, []string{"a", "b", "c"}, got)
	})
}

// A message is delivered to only one consumer at a time.
func TestQueueDeliversToOneConsumer(t *testing.T) {
	broker.RunScript(t, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{})
		publish(t, s, "work", "a")
		receive(t, s, "work", 1)
		got, _ := receive(t, s, "work", 2)
		assert.Empty(t, got)
	})
}

// A message is redelivered when its lease expires.
func TestQueueLeaseEnds(t *testing.T) {
	broker.RunScript(t, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{Lease: 100 * time.Millisecond})
		publish(t, s, "work", "a")
		receive(t, s, "work", 1)
		s.Wait(200 * time.Millisecond)
		got, leases := receive(t, s, "work", 2)
		assert.Equal(t, []string{"a"}, got)
		assert.EqualValues(t, 2, leases[0].Attempt)
	})
}

// An acknowledged message is not redelivered.
func TestQueueAcknowledge(t *testing.T) {
	broker.RunScript(t, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{Lease: 100 * time.Millisecond})
		publish(t, s, "work", "a")
		_, leases := receive(t, s, "work", 1)
		require.NoError(t, lab.Tell(s, mq.Acknowledge{Queue: "work", Consumer: 1, Leases: leases}))
		s.Wait(time.Second)
		got, _ := receive(t, s, "work", 1)
		assert.Empty(t, got)
	})
}

// An acknowledgement is rejected if the lease has expired.
func TestQueueLateAcknowledgement(t *testing.T) {
	broker.RunScript(t, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{Lease: 100 * time.Millisecond})
		publish(t, s, "work", "a")
		_, leases := receive(t, s, "work", 1)
		s.Wait(200 * time.Millisecond)
		receive(t, s, "work", 2)
		assert.Error(t, lab.Tell(s, mq.Acknowledge{Queue: "work", Consumer: 1, Leases: leases}))
	})
}

// A returned message is redelivered immediately.
func TestQueueReturn(t *testing.T) {
	broker.RunScript(t, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{})
		publish(t, s, "work", "a", "b")
		_, leases := receive(t, s, "work", 1)
		require.NoError(t, lab.Tell(s, mq.Return{Queue: "work", Consumer: 1, Leases: leases[:1]}))
		got, _ := receive(t, s, "work", 2)
		assert.Equal(t, []string{"a"}, got)
	})
}

// A message that is published twice with the same sequence number is stored only once.
func TestQueueDeduplicates(t *testing.T) {
	broker.RunScript(t, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{})
		for range 2 {
			_, err := lab.Ask(s, mq.Publish{Key: "work", Number: mq.Number{Producer: 1, Sequence: 1}, Messages: [][]byte{[]byte("a")}})
			require.NoError(t, err)
		}
		got, _ := receive(t, s, "work", 1)
		assert.Equal(t, []string{"a"}, got)
	})
}

// Messages and leases survive a leader crash.
func TestQueueLeasesSurviveTheLeader(t *testing.T) {
	broker.RunScript(t, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{Lease: time.Minute})
		publish(t, s, "work", "a")
		receive(t, s, "work", 1)
		publish(t, s, "work", "b")
		s.Crash(sim.Leader)
		got, _ := receive(t, s, "work", 2)
		assert.Equal(t, []string{"b"}, got)
	})
}

// With at-most-once delivery, a message is never redelivered, even if it was not acknowledged.
func TestQueueAtMostOnce(t *testing.T) {
	broker.RunScript(t, func(t *testing.T, s *lab.Script) {
		declare(t, s, mq.QueueOptions{Contract: mq.AtMostOnce, Lease: 100 * time.Millisecond})
		publish(t, s, "work", "a")
		receive(t, s, "work", 1)
		s.Wait(time.Second)
		got, _ := receive(t, s, "work", 2)
		assert.Empty(t, got)
	})
}

// broker is a scenario that runs the message queue on three servers.
var broker = lab.Scenario{Servers: 3, Workload: lab.Messaging{HashEvery: 1}.Workload()}

// declare declares the queue "work".
func declare(t *testing.T, s *lab.Script, o mq.QueueOptions) {
	t.Helper()
	_, err := lab.Ask(s, mq.DeclareQueue{Queue: "work", Options: o})
	require.NoError(t, err)
}

// publish publishes messages to a queue.
func publish(t *testing.T, s *lab.Script, queue string, messages ...string) {
	t.Helper()
	for _, m := range messages {
		_, err := lab.Ask(s, mq.Publish{Key: queue, Messages: [][]byte{[]byte(m)}})
		require.NoError(t, err)
	}
}

// receive receives up to ten messages and returns their bodies and leases.
func receive(t *testing.T, s *lab.Script, queue string, consumer mq.ConsumerID) (messages []string, leases []mq.Lease) {
	t.Helper()
	received, err := lab.Ask(s, mq.Receive{Queue: queue, Consumer: consumer, Max: 10})
	require.NoError(t, err)
	for _, d := range received.Deliveries {
		messages, leases = append(messages, string(d.Body)), append(leases, d.Lease)
	}
	return messages, leases
}
