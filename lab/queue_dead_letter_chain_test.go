package lab

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
)

// chainStep is a way in which a queue dead-letters the message at its head.
type chainStep struct {
	name    string
	options mq.QueueOptions
	cause   func(s *Script, q *ScriptQueue)
}

func chainSteps() []chainStep {
	const ttl = time.Second
	expire := func(s *Script, _ *ScriptQueue) { s.Wait(ttl + 100*time.Millisecond) }
	displace := func(_ *Script, q *ScriptQueue) {
		q.Publish("newer")
		q.Receive().Acknowledge()
	}
	redeliver := func(_ *Script, q *ScriptQueue) { q.Receive().Return() }
	afterDelivery := func(cause func(*Script, *ScriptQueue)) func(*Script, *ScriptQueue) {
		return func(s *Script, q *ScriptQueue) {
			redeliver(s, q)
			cause(s, q)
		}
	}
	return []chainStep{
		{"rejected", mq.QueueOptions{}, func(_ *Script, q *ScriptQueue) { q.Receive().Reject() }},
		{"limit", mq.QueueOptions{DeliveryLimit: 2}, afterDelivery(redeliver)},
		{"TTL", mq.QueueOptions{TTL: ttl}, expire},
		{"length", mq.QueueOptions{MaxLength: 1}, displace},
		{"delivery and TTL", mq.QueueOptions{TTL: ttl}, afterDelivery(expire)},
		{"delivery and length", mq.QueueOptions{MaxLength: 1}, afterDelivery(displace)},
	}
}

// chainsOf returns every sequence of the given number of steps.
func chainsOf(length int) (all [][]chainStep) {
	if length == 0 {
		return [][]chainStep{nil}
	}
	for _, rest := range chainsOf(length - 1) {
		for _, step := range chainSteps() {
			all = append(all, append([]chainStep{step}, rest...))
		}
	}
	return all
}

func TestDeadLetterChainsPass(t *testing.T) {
	queueAt := func(i int) string { return fmt.Sprint("q", i) }
	for length := 1; length <= testflags.Amount(2, 3); length++ {
		for _, chain := range chainsOf(length) {
			queues := Queues{queueAt(length): {}}
			var title []string
			for i, step := range chain {
				step.options.DeadLetters = queueAt(i + 1)
				queues[queueAt(i)] = step.options
				title = append(title, step.name)
			}
			t.Run(strings.Join(title, ","), func(t *testing.T) {
				queues.RunScript(t, func(t *testing.T, s *Script) {
					// Publish an extra message first, so that "a" has a different ID here than in later queues.
					first := s.Queue(queueAt(0))
					first.Publish("earlier")
					first.Receive().Acknowledge()
					first.Publish("a")
					for i, step := range chain {
						step.cause(s, s.Queue(queueAt(i)))
					}
					dead := s.Queue(queueAt(length)).Receive()
					require.Equal(t, "a", dead.Text)
					dead.Acknowledge()
				})
			})
		}
	}
}

func TestChainedQueuesWithDeliveryLimitsPass(t *testing.T) {
	queues := Queues{"orders": {DeliveryLimit: 2, DeadLetters: "retry"}, "retry": {DeliveryLimit: 2, DeadLetters: "dead"}, "dead": {}}
	s := queues.Scenario(Producer{Queue: "orders", Rate: 4, Poison: 0.2}, Consumer{Queue: "orders"}, Consumer{Queue: "retry"})
	s.Seeds, s.Duration, s.Protocols = 2, 5*time.Second, []Protocol{Raft}
	s.Expect = []Expectation{Check("dead letters", func(t *CheckT, r *Result) { assert.Positive(t, r.Messages.Dead) })}
	Test(t, s)
}

// The automatic faults make a retried message reach the delivery limit of the work queue.
func TestRetryQueueWithDeadLettersPasses(t *testing.T) {
	testflags.OnlySlow(t)
	handle := func(job *Job) {
		if strings.HasPrefix(job.Text, "retry:") {
			job.EffectOnce("charge", job.Text)
		} else {
			job.Publish("wait", "retry:"+job.Text)
		}
		job.Acknowledge()
	}
	queues := Queues{
		"orders": {Lease: time.Second, DeliveryLimit: 3, DeadLetters: "dead"},
		"wait":   {TTL: 2 * time.Second, DeadLetters: "orders"},
		"dead":   {},
	}
	s := queues.Scenario(Producer{Queue: "orders", Rate: 2}, Consumer{Queue: "orders"}.Handle(handle))
	s.Seeds, s.Duration, s.Protocols = 2, 5*time.Second, []Protocol{Raft}
	s.Expect = []Expectation{ExactlyOnce("orders", "charge")}
	Test(t, s)
}
