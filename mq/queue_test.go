package mq_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
)

func newQueue(t *testing.T, o mq.QueueOptions) *service {
	s := newService()
	s.must(t, mq.DeclareQueue{Queue: "dead"}, mq.DeclareQueue{Queue: "q", Options: o})
	return s
}

func statistics(t *testing.T, s *service, queue string) mq.QueueStatistics {
	t.Helper()
	return get(t, s, mq.Statistics{Queue: queue})
}

func attempts(leases []mq.Lease) (all []uint32) {
	for _, l := range leases {
		all = append(all, l.Attempt)
	}
	return all
}

func TestDefaults(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{})
	assert.Equal(t, mq.QueueOptions{Lease: 30 * time.Second, DeliveryLimit: 20}, statistics(t, s, "q").Options)
	again := mq.DeclareQueue{Queue: "q", Options: mq.QueueOptions{Lease: 30 * time.Second}}
	assert.Equal(t, mq.Declared{}, get(t, s, again))
}

func TestMessageIsLeasedToOneConsumerAtATime(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{})
	s.publish(t, "q", "a", "b")
	texts, leases := s.receive(t, 1, "q", 9)
	assert.Equal(t, []string{"a", "b"}, texts)
	assert.Equal(t, []mq.Lease{{Message: 1, Attempt: 1}, {Message: 2, Attempt: 1}}, leases)
	texts, _ = s.receive(t, 2, "q", 9)
	assert.Empty(t, texts)

	s.wait(29 * time.Second)
	texts, _ = s.receive(t, 2, "q", 9)
	assert.Empty(t, texts)
	s.wait(time.Second)
	texts, leases = s.receive(t, 2, "q", 9)
	assert.Equal(t, []string{"a", "b"}, texts)
	assert.Equal(t, []mq.Lease{{Message: 1, Attempt: 2}, {Message: 2, Attempt: 2}}, leases)
	s.rejects(t, mq.ErrLeaseExpired, mq.Acknowledge{Queue: "q", Consumer: 1, Leases: firstLeases(1, 1)})
	s.must(t, mq.Acknowledge{Queue: "q", Consumer: 2, Leases: leases})
	s.rejects(t, mq.ErrSettled, mq.Acknowledge{Queue: "q", Consumer: 2, Leases: leases})
}

// A returned message regains its original position and is marked as redelivered, as is a
// message whose lease expires. (RabbitMQ's quorum queues instead redeliver messages in the
// order in which they were returned.)
func TestReturnedMessagesKeepTheirPosition(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{})
	s.publish(t, "q", "a", "b", "c", "d")
	_, leases := s.receive(t, 1, "q", 3)
	s.must(t, mq.Return{Queue: "q", Consumer: 1, Leases: []mq.Lease{leases[2], leases[0]}})
	deliveries := get(t, s, mq.Receive{Queue: "q", Consumer: 2, Max: 9}).Deliveries
	var seen string
	for _, d := range deliveries {
		seen += fmt.Sprintf("%s %t; ", d.Body, d.Redelivered())
	}
	assert.Equal(t, "a true; c true; d false; ", seen)
	s.wait(30 * time.Second)
	s.publish(t, "q", "e")
	texts, leases := s.receive(t, 2, "q", 9)
	assert.Equal(t, []string{"a", "b", "c", "d", "e"}, texts)
	assert.Equal(t, []uint32{3, 2, 3, 2, 1}, attempts(leases))
}

// The default limit of 20 follows RabbitMQ ("Quorum Queues", "Poison Message Handling").
// A message that reaches the limit moves to the dead-letter queue, or is discarded if there
// is none. The limit counts deliveries, like maxReceiveCount in SQS ("Dead-letter queues").
func TestDeliveryLimitDefaultsToTwenty(t *testing.T) {
	for _, deadLetters := range []string{"", "dead"} {
		s := newQueue(t, mq.QueueOptions{DeadLetters: deadLetters})
		s.publish(t, "q", "a", "b")
		for range 20 {
			texts, leases := s.receive(t, 1, "q", 1)
			require.Equal(t, []string{"a"}, texts)
			s.must(t, mq.Return{Queue: "q", Consumer: 1, Leases: leases})
		}
		texts, _ := s.receive(t, 1, "q", 9)
		assert.Equal(t, []string{"b"}, texts)
		dead, _ := s.receive(t, 1, "dead", 9)
		if deadLetters == "" {
			assert.Empty(t, dead)
			assert.EqualValues(t, 1, statistics(t, s, "q").Discarded)
		} else {
			assert.Equal(t, []string{"a"}, dead)
		}
	}
}

// RabbitMQ also treats a second acknowledgement as an error (PRECONDITION_FAILED, unknown
// delivery tag). See "Double Acking" in "Consumer Acknowledgements and Publisher Confirms".
func TestDoubleAcknowledgementIsRejected(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{})
	s.publish(t, "q", "a", "b")
	_, leases := s.receive(t, 1, "q", 2)
	s.must(t, mq.Acknowledge{Queue: "q", Consumer: 1, Leases: leases[:1]})
	s.rejects(t, mq.ErrSettled, mq.Acknowledge{Queue: "q", Consumer: 1, Leases: leases[:1]})
	s.rejects(t, mq.ErrSettled, mq.Acknowledge{Queue: "q", Consumer: 1, Leases: leases}) // the second message stays leased
	s.must(t, mq.Acknowledge{Queue: "q", Consumer: 1, Leases: leases[1:]})
	assert.EqualValues(t, 2, statistics(t, s, "q").Acknowledged)
}

func TestExpiredLeasesCountTowardsDeliveryLimit(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{DeliveryLimit: 3, DeadLetters: "dead"})
	s.publish(t, "q", "a")
	for range 3 {
		texts, _ := s.receive(t, 1, "q", 1)
		require.Equal(t, []string{"a"}, texts)
		s.wait(30 * time.Second)
	}
	texts, _ := s.receive(t, 1, "q", 1)
	require.Empty(t, texts)
	letter := get(t, s, mq.Receive{Queue: "dead", Consumer: 1, Max: 1}).Deliveries[0]
	assert.Equal(t, &mq.Death{Queue: "q", Message: 1, Reason: mq.ReasonDeliveryLimit, Deliveries: 3}, letter.Death)
	assert.Equal(t, "q", letter.Key)
	assert.Equal(t, "a", string(letter.Body))
}

func TestDeadLetterConditions(t *testing.T) {
	tests := map[string]struct {
		options mq.QueueOptions
		happens func(t *testing.T, s *service)
		left    []string
		dead    []string
	}{
		"rejected message": {mq.QueueOptions{}, func(t *testing.T, s *service) {
			s.receive(t, 1, "q", 1)
			s.must(t, mq.Reject{Queue: "q", Consumer: 1, Leases: firstLeases(1, 1)})
		}, []string{"b", "c"}, []string{"a"}},
		"TTL expires": {mq.QueueOptions{TTL: time.Minute}, func(t *testing.T, s *service) {
			s.wait(30 * time.Second)
			s.publish(t, "q", "d")
			s.wait(30 * time.Second)
		}, []string{"d"}, []string{"a", "b", "c"}},
		"leased messages outlive their TTL": {mq.QueueOptions{TTL: time.Minute, Lease: time.Hour}, func(t *testing.T, s *service) {
			s.receive(t, 1, "q", 2)
			s.wait(59 * time.Minute)
		}, nil, []string{"c"}},
		"lease expires after the TTL": {mq.QueueOptions{TTL: time.Minute, Lease: time.Hour}, func(t *testing.T, s *service) {
			s.receive(t, 1, "q", 2)
			s.wait(time.Hour)
		}, nil, []string{"a", "b", "c"}},
		"TTL expires after a return": {mq.QueueOptions{TTL: time.Minute}, func(t *testing.T, s *service) {
			s.receive(t, 1, "q", 1)
			s.must(t, mq.Purge{Queue: "q"}, mq.Extend{Queue: "q", Consumer: 1, Leases: firstLeases(1, 1), Timeout: time.Hour})
			s.wait(50 * time.Second) // only the lease expiry is now scheduled, so the Return must reschedule the TTL
			s.must(t, mq.Return{Queue: "q", Consumer: 1, Leases: firstLeases(1, 1)})
			s.wait(10 * time.Second)
		}, nil, []string{"a"}},
		"overflow drops the oldest messages": {mq.QueueOptions{MaxLength: 3}, func(t *testing.T, s *service) {
			s.must(t, mq.Publish{Key: "q", Messages: [][]byte{[]byte("d"), []byte("e")}})
		}, []string{"c", "d", "e"}, []string{"a", "b"}},
		"overflow drops a returned message": {mq.QueueOptions{MaxLength: 3}, func(t *testing.T, s *service) {
			s.receive(t, 1, "q", 1)
			s.publish(t, "q", "d")
			s.must(t, mq.Return{Queue: "q", Consumer: 1, Leases: firstLeases(1, 1)})
		}, []string{"b", "c", "d"}, []string{"a"}},
		"no limits": {mq.QueueOptions{}, func(t *testing.T, s *service) { s.wait(9 * time.Hour) }, []string{"a", "b", "c"}, nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.options.DeadLetters = "dead"
			s := newQueue(t, test.options)
			s.publish(t, "q", "a", "b", "c")
			test.happens(t, s)
			s.do(mq.DescribeProducer{}) // bring the machine's clock up to date
			before := statistics(t, s, "q")
			left, _ := s.receive(t, 2, "q", 9)
			dead, _ := s.receive(t, 2, "dead", 9)
			assert.Equal(t, test.left, left)
			assert.Equal(t, test.dead, dead)
			assert.EqualValues(t, len(dead), before.DeadLettered)
			assert.Zero(t, before.Discarded)
		})
	}
}

func TestFullQueueRejectsPublish(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{MaxLength: 2, Overflow: mq.RejectPublish})
	s.publish(t, "q", "a")
	s.rejects(t, mq.ErrQueueFull, mq.Publish{Key: "q", Messages: bodies(2)})
	s.publish(t, "q", "b")
	s.rejects(t, mq.ErrQueueFull, mq.Publish{Key: "q", Messages: bodies(1)})
	s.receive(t, 1, "q", 1) // leased messages do not count towards MaxLength
	s.publish(t, "q", "c")
}

// A full queue must still accept dead letters, because there is no client to which it could
// report a rejection.
func TestFullQueueAcceptsDeadLetters(t *testing.T) {
	s := newService()
	s.must(t,
		mq.DeclareQueue{Queue: "full", Options: mq.QueueOptions{MaxLength: 1, Overflow: mq.RejectPublish}},
		mq.DeclareQueue{Queue: "q", Options: mq.QueueOptions{MaxLength: 1, DeadLetters: "full"}},
		mq.Publish{Key: "q", Messages: bodies(4)})
	assert.EqualValues(t, 3, statistics(t, s, "full").Ready)
}

func TestChainedDeadLetterQueues(t *testing.T) {
	s := newService()
	s.must(t,
		mq.DeclareQueue{Queue: "z"},
		mq.DeclareQueue{Queue: "y", Options: mq.QueueOptions{MaxLength: 1, DeadLetters: "z"}},
		mq.DeclareQueue{Queue: "x", Options: mq.QueueOptions{MaxLength: 1, DeadLetters: "y"}})
	s.publish(t, "x", "a", "b", "c")
	letter := get(t, s, mq.Receive{Queue: "z", Max: 1}).Deliveries[0]
	assert.Equal(t, "a", string(letter.Body))
	assert.Equal(t, "y", letter.Death.Queue)
}

func TestDeliveryContracts(t *testing.T) {
	t.Run("at most once", func(t *testing.T) {
		s := newQueue(t, mq.QueueOptions{Contract: mq.AtMostOnce})
		s.publish(t, "q", "a")
		_, leases := s.receive(t, 1, "q", 1)
		s.rejects(t, mq.ErrNoLeases, mq.Acknowledge{Queue: "q", Consumer: 1, Leases: leases})
		s.wait(24 * time.Hour)
		texts, _ := s.receive(t, 1, "q", 1)
		assert.Empty(t, texts)
	})
	t.Run("effectively once", func(t *testing.T) {
		s := newQueue(t, mq.QueueOptions{Contract: mq.EffectivelyOnce})
		publish := mq.Publish{Key: "q", Messages: bodies(1)}
		s.rejects(t, mq.ErrProducerRequired, publish)
		publish.Number = mq.Number{Producer: 1, Sequence: 1}
		s.must(t, publish, publish)
		assert.EqualValues(t, 1, statistics(t, s, "q").Ready)
	})
}

// Leases follow SQS's visibility timeout: 30 seconds by default, and at most 12 hours. Only
// Extend can expire a lease immediately with a timeout of zero, because in Receive, zero
// selects the queue's default.
func TestLeaseDuration(t *testing.T) {
	for _, c := range []struct{ queue, receive, want time.Duration }{
		{0, 0, 30 * time.Second},
		{0, time.Second, time.Second},
		{time.Minute, 0, time.Minute},
		{time.Minute, mq.MaxLease, 12 * time.Hour},
		{mq.MaxLease, 0, 12 * time.Hour},
	} {
		s := newQueue(t, mq.QueueOptions{Lease: c.queue})
		s.publish(t, "q", "a")
		received := get(t, s, mq.Receive{Queue: "q", Consumer: 1, Max: 1, Lease: c.receive})
		require.Len(t, received.Deliveries, 1)
		assert.Equal(t, c.want, received.Lease)
		s.wait(c.want - 1)
		texts, _ := s.receive(t, 2, "q", 1)
		assert.Empty(t, texts, "%+v", c)
		s.wait(1)
		texts, _ = s.receive(t, 2, "q", 1)
		assert.Equal(t, []string{"a"}, texts, "%+v", c)
	}
}

// Extend can shorten one message's lease without affecting the other leases.
func TestExtendCanShortenLease(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{})
	s.publish(t, "q", "a", "b", "c")
	s.receive(t, 1, "q", 3)
	s.must(t, mq.Extend{Queue: "q", Consumer: 1, Leases: firstLeases(2, 1), Timeout: time.Second})
	s.wait(time.Second)
	texts, _ := s.receive(t, 2, "q", 3)
	assert.Equal(t, []string{"b"}, texts)
	s.rejects(t, mq.ErrLeaseExpired, mq.Extend{Queue: "q", Consumer: 1, Leases: firstLeases(2, 1), Timeout: time.Second})
	s.rejects(t, mq.ErrLeaseExpired, mq.Extend{Queue: "q", Consumer: 1, Leases: firstLeases(1, 2), Timeout: time.Hour})
	s.wait(29 * time.Second)
	texts, _ = s.receive(t, 2, "q", 3)
	assert.Equal(t, []string{"a", "c"}, texts, "an Extend that is rejected for one lease must not extend the other")
}

// As with ChangeMessageVisibility in SQS, the new timeout starts at the time of the call,
// and a message can be in flight for at most twelve hours in total.
func TestExtend(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{})
	s.publish(t, "q", "a")
	s.receive(t, 1, "q", 1)
	extend := mq.Extend{Queue: "q", Consumer: 1, Leases: firstLeases(1, 1), Timeout: 20 * time.Second}
	s.wait(25 * time.Second)
	assert.Equal(t, mq.Extended{Now: 25 * time.Second}, get(t, s, extend))
	s.wait(19 * time.Second)
	texts, _ := s.receive(t, 2, "q", 1)
	assert.Empty(t, texts)
	extend.Timeout = mq.MaxLease - 44*time.Second
	s.must(t, extend)
	extend.Timeout++
	s.rejects(t, mq.ErrBadOption, extend)
	extend.Timeout = 0
	s.must(t, extend)
	texts, _ = s.receive(t, 2, "q", 1)
	assert.Equal(t, []string{"a"}, texts)
}

func TestRecreatedQueueRejectsOldLeases(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{})
	s.publish(t, "q", "a", "b")
	_, leases := s.receive(t, 1, "q", 1)
	assert.Equal(t, mq.Removed{Messages: 2}, get(t, s, mq.DeleteQueue{Queue: "q"}))
	s.must(t, mq.DeclareQueue{Queue: "q"})
	s.publish(t, "q", "c")
	_, newer := s.receive(t, 1, "q", 1)
	assert.NotEqual(t, leases, newer)
	s.rejects(t, mq.ErrSettled, mq.Acknowledge{Queue: "q", Consumer: 1, Leases: leases})
}

// The counters must satisfy the equation in the documentation of Counters.
func TestEveryMessageIsAccountedFor(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{DeliveryLimit: 2, DeadLetters: "dead", TTL: time.Hour, MaxLength: 50})
	for i := range 100 {
		s.publish(t, "q", "x", "y")
		_, leases := s.receive(t, 1, "q", 1+i%3)
		switch i % 5 {
		case 0:
			s.must(t, mq.Acknowledge{Queue: "q", Consumer: 1, Leases: leases})
		case 1:
			s.must(t, mq.Return{Queue: "q", Consumer: 1, Leases: leases})
		case 2:
			s.must(t, mq.Reject{Queue: "q", Consumer: 1, Leases: leases})
		}
		s.wait(time.Duration(i) * time.Second)
	}
	s.must(t, mq.Purge{Queue: "q"})
	q := statistics(t, s, "q")
	for _, n := range []uint64{q.Acknowledged, q.Purged, q.DeadLettered, q.LeasesExpired, q.Redelivered, q.Returned, q.Rejected} {
		assert.Positive(t, n)
	}
	assert.Equal(t, q.Published+q.DeadLetters, q.Ready+q.Leased+q.Acknowledged+q.Purged+q.DeadLettered+q.Discarded)
	assert.Equal(t, q.DeadLettered, statistics(t, s, "dead").Counters.DeadLetters)
}

// A binding counts as a match even if the message has already reached its queue by another
// route, so the message must not go to the alternate exchange.
func TestDuplicateTargetSkipsAlternateExchange(t *testing.T) {
	m := mq.New()
	for _, c := range []mq.Command{
		mq.DeclareQueue{Queue: "q"}, mq.DeclareQueue{Queue: "unrouted"},
		mq.DeclareExchange{Exchange: "first", Type: mq.Fanout}, mq.DeclareExchange{Exchange: "alternate", Type: mq.Fanout},
		mq.DeclareExchange{Exchange: "second", Type: mq.Fanout, Options: mq.ExchangeOptions{Alternate: "alternate"}},
		mq.Bind{Exchange: "first", Queue: "q"}, mq.Bind{Exchange: "first", Queue: "second", ToExchange: true},
		mq.Bind{Exchange: "second", Queue: "q"}, mq.Bind{Exchange: "alternate", Queue: "unrouted"},
	} {
		require.Zero(t, m.Apply(mq.Encode(c))[0])
	}
	publish := mq.Publish{Exchange: "first", Messages: [][]byte{{1}}}
	require.Equal(t, mq.Published{Copies: 1}, result(publish, m.Apply(mq.Encode(publish))))
}
