package mqjudge

import (
	"testing"
	"time"

	"quorumlab/mq"
)

func TestTTLPriorityAndLengthRules(t *testing.T) {
	living := func(e *enqueue, ttl time.Duration) *enqueue { e.ttl = ttl; return e }
	important := func(e *enqueue, priority uint8) *enqueue { e.priority = priority; return e }
	stored := func(d delivery, at time.Duration) delivery { d.publish = at; return d }
	a, b := func() *enqueue { return sent("a", 1, 2, ok) }, func() *enqueue { return sent("b", 3, 4, ok) }
	plain, dead := work(mq.QueueOptions{}), workAndDead(mq.QueueOptions{})
	ranked := work(mq.QueueOptions{MaxPriority: 2})
	gone := auditOf(workQueue, mq.QueueStatistics{Counters: mq.Counters{Published: 1, Discarded: 1}})
	runRuleTests(t, []ruleTest{
		{"delivered after the message TTL", rule(timeToLive), historyOf(plain, living(a(), 4*ms), stored(got(1, 1, "a", 5), ms)),
			historyOf(plain, living(a(), 5*ms), stored(got(1, 1, "a", 5), ms))},
		{"delivered after the shorter of two TTLs", rule(timeToLive), historyOf(work(mq.QueueOptions{TTL: 4 * ms}), living(a(), 9*ms), stored(got(1, 1, "a", 5), ms)),
			historyOf(work(mq.QueueOptions{TTL: 5 * ms}), living(a(), 9*ms), stored(got(1, 1, "a", 5), ms))},
		{"discarded without a TTL", rule(lostMessage), historyOf(plain, a(), gone), historyOf(plain, living(a(), ms), gone)},
		{"dead-lettered as expired without a TTL", rule(deadLetters), historyOf(dead, a(), letter(1, 1, "a", mq.ReasonTTL, 0, 5)),
			historyOf(dead, living(a(), ms), letter(1, 1, "a", mq.ReasonTTL, 0, 5))},
		{"lower priority first", rule(queueOrder, messageOrder), historyOf(ranked, a(), important(b(), 1), got(1, 1, "a", 5), got(2, 1, "b", 7)),
			historyOf(ranked, a(), important(b(), 1), got(2, 1, "b", 5), got(1, 1, "a", 7))},
		{"priorities above MaxPriority are equal", rule(queueOrder, messageOrder, producerOrder),
			historyOf(ranked, important(a(), 2), important(b(), 3), got(2, 1, "b", 5), got(1, 1, "a", 7)),
			historyOf(ranked, important(a(), 2), important(b(), 3), got(1, 1, "a", 5), got(2, 1, "b", 7))},
		{"too many messages", rule(lengthLimit), historyOf(work(mq.QueueOptions{MaxLength: 1}), a(), b(), got(1, 1, "a", 5), got(2, 1, "b", 7)),
			historyOf(work(mq.QueueOptions{MaxLength: 1}), a(), sent("b", 3, 6, ok), got(1, 1, "a", 5), got(2, 1, "b", 7))},
		{"too many bytes", rule(lengthLimit), historyOf(work(mq.QueueOptions{MaxBytes: 1}), a(), b(), got(1, 1, "a", 5), got(2, 1, "b", 7)),
			historyOf(work(mq.QueueOptions{MaxBytes: 2}), a(), b(), got(1, 1, "a", 5), got(2, 1, "b", 7))},
	})
}
