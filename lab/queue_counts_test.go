package lab

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

func TestLostIncludesMessagesLostAfterDelivery(t *testing.T) {
	s := Queues{"orders": {Contract: mq.AtMostOnce}}.Scenario(
		Producer{Queue: "orders", Rate: 20}, Consumer{Queue: "orders", Prefetch: 10, Work: 200 * time.Millisecond})
	s.Servers, s.Duration = 1, 3*time.Second
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(2*time.Second, 2500*time.Millisecond), Target: "C2"}}
	m := Run(s, Raft, 1).Messages
	require.Positive(t, m.Discarded)
	assert.Equal(t, m.Confirmed-len(m.Worked), m.Lost)
	assert.Equal(t, m.Confirmed-m.Delivered, queueCounts(m).NeverDelivered)
}

func TestDeadLetterIsNeitherDuplicatedNorLost(t *testing.T) {
	slow := func(j *Job) {
		j.Work(300 * time.Millisecond)
		j.Acknowledge()
	}
	for name, c := range map[string]struct {
		options    mq.QueueOptions
		handler    func(*Job)
		deliveries int
	}{
		"rejected":   {mq.QueueOptions{}, rejectMessage, 1},
		"limit":      {mq.QueueOptions{DeliveryLimit: 3}, func(j *Job) { j.Extend(time.Millisecond) }, 3},
		"expired":    {mq.QueueOptions{TTL: 20 * time.Millisecond}, slow, 0},
		"overflowed": {mq.QueueOptions{MaxLength: 1}, slow, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c.options.DeadLetters = "dead"
			s := Queues{"orders": c.options, "dead": {}}.Scenario(Producer{Queue: "orders", Rate: 10}, Consumer{Queue: "orders"}.Handle(c.handler))
			s.Servers, s.Duration = 1, time.Second
			m := Run(s, Raft, 1).Messages
			require.Positive(t, m.Dead)
			for _, trace := range m.Messages {
				if trace.Dead {
					assert.Equal(t, c.deliveries, trace.Deliveries)
					assert.Zero(t, trace.LostAt())
				}
			}
			assert.Equal(t, c.deliveries > 1, m.Duplicated > 0)
			assert.Zero(t, m.Lost)
			assert.Equal(t, m.Confirmed, m.Delivered)
		})
	}
}

// recordOfScript returns the record of the messages in a script.
func recordOfScript(t *testing.T, play func(*Script)) (record *mqjudge.Record) {
	s := Scenario{Protocols: []Protocol{Raft}, Servers: 1, Workload: Messaging{}.Workload()}
	s.Expect = []Expectation{Check("any record", func(_ *CheckT, r *Result) { record = r.Messages })}
	s.RunScript(t, func(_ *testing.T, cluster *Script) { play(cluster) })
	require.NotNil(t, record)
	record.OnEffects = nil // functions are never equal
	return record
}

// A message's text must not affect its trace, so the same script with distinct texts is the reference.
func TestEqualTextsAreSeparateMessages(t *testing.T) {
	for name, options := range map[string]mq.QueueOptions{
		"plain":            {},
		"one message":      {MaxLength: 1},
		"dead letters":     {MaxLength: 2, DeadLetters: "dead"},
		"expiry":           {TTL: time.Second, Lease: time.Second},
		"delivery limit":   {Lease: time.Second, DeliveryLimit: 1},
		"effectively once": {MaxLength: 2, Contract: mq.EffectivelyOnce},
	} {
		t.Run(name, func(t *testing.T) {
			play := func(text func(int) string) *mqjudge.Record {
				record := recordOfScript(t, func(cluster *Script) {
					cluster.Queue("dead")
					coins, events := cluster.Queue("coins", options), cluster.Log("events")
					for i := range 6 {
						coins.Publish(text(i))
						events.Append("key", text(i))
						switch i {
						case 2:
							coins.Receive().Acknowledge()
						case 3:
							coins.Receive()
							cluster.Wait(2 * time.Second)
						}
					}
				})
				for i := range record.Messages {
					record.Messages[i].Value = ""
				}
				for i, w := range record.Worked {
					record.Worked[i] = mqjudge.Work{Machine: w.Machine, Queue: w.Queue, Began: w.Began, Ended: w.Ended}
				}
				return record
			}
			distinct, equal := play(func(i int) string { return fmt.Sprint(i) }), play(func(int) string { return "x" })
			assert.Equal(t, 12, equal.Confirmed)
			assert.Equal(t, distinct, equal)
		})
	}
}

func TestRetriedPublishIsOneMessage(t *testing.T) {
	for contract, duplicates := range map[mq.Contract]int{mq.AtLeastOnce: 1, mq.EffectivelyOnce: 0} {
		m := recordOfScript(t, func(cluster *Script) {
			orders := cluster.Queue("orders", mq.QueueOptions{Contract: contract})
			cluster.Begin(sim.Filter{From: sim.All, To: "C1", Drop: 1})
			require.ErrorIs(t, orders.TryPublish("book"), ErrNoAnswer)
			cluster.Heal()
			orders.Publish("book")
		})
		assert.Len(t, m.Messages, 1)
		assert.Equal(t, duplicates, m.Duplicated)
	}
}
