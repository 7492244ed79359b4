package mqjudge

import (
	"testing"
	"time"

	"quorumlab/mq"
)

// TestLimitedQueues has the rules for queues that give up messages or deliver some of them first.
func TestLimitedQueues(t *testing.T) {
	living := func(e *enqueue, ttl time.Duration) *enqueue { e.ttl = ttl; return e }
	important := func(e *enqueue, priority uint8) *enqueue { e.priority = priority; return e }
	stored := func(d delivery, at time.Duration) delivery { d.publish = at; return d }
	a, b := func() *enqueue { return sent("a", 1, 2, ok) }, func() *enqueue { return sent("b", 3, 4, ok) }
	plain, dead := work(mq.QueueOptions{}), workAndDead(mq.QueueOptions{})
	ranked := work(mq.QueueOptions{MaxPriority: 2})
	gone := auditOf(workQueue, mq.QueueStatistics{Counters: mq.Counters{Published: 1, Discarded: 1}})
	runRuleTests(t, []ruleTest{
		{"delivered after its own time", rule(timeToLive), tell(plain, living(a(), 4*ms), stored(got(1, 1, "a", 5), ms)),
			tell(plain, living(a(), 5*ms), stored(got(1, 1, "a", 5), ms))},
		{"delivered after the shorter time", rule(timeToLive), tell(work(mq.QueueOptions{TTL: 4 * ms}), living(a(), 9*ms), stored(got(1, 1, "a", 5), ms)),
			tell(work(mq.QueueOptions{TTL: 5 * ms}), living(a(), 9*ms), stored(got(1, 1, "a", 5), ms))},
		{"gone without a reason", rule(lostMessage), tell(plain, a(), gone), tell(plain, living(a(), ms), gone)},
		{"expired without a limit", rule(deadLetters), tell(dead, a(), letter(1, 1, "a", mq.ReasonTTL, 0, 5)),
			tell(dead, living(a(), ms), letter(1, 1, "a", mq.ReasonTTL, 0, 5))},
		{"an unimportant one first", rule(queueOrder, messageOrder), tell(ranked, a(), important(b(), 1), got(1, 1, "a", 5), got(2, 1, "b", 7)),
			tell(ranked, a(), important(b(), 1), got(2, 1, "b", 5), got(1, 1, "a", 7))},
		{"priorities that the queue doesn't distinguish", rule(queueOrder, messageOrder, producerOrder),
			tell(ranked, important(a(), 2), important(b(), 3), got(2, 1, "b", 5), got(1, 1, "a", 7)),
			tell(ranked, important(a(), 2), important(b(), 3), got(1, 1, "a", 5), got(2, 1, "b", 7))},
		{"too many messages", rule(lengthLimit), tell(work(mq.QueueOptions{MaxLength: 1}), a(), b(), got(1, 1, "a", 5), got(2, 1, "b", 7)),
			tell(work(mq.QueueOptions{MaxLength: 1}), a(), sent("b", 3, 6, ok), got(1, 1, "a", 5), got(2, 1, "b", 7))},
		{"too many bytes", rule(lengthLimit), tell(work(mq.QueueOptions{MaxBytes: 1}), a(), b(), got(1, 1, "a", 5), got(2, 1, "b", 7)),
			tell(work(mq.QueueOptions{MaxBytes: 2}), a(), b(), got(1, 1, "a", 5), got(2, 1, "b", 7))},
	})
}
