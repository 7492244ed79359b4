package mqjudge

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/mq"
)

var deathReasons = []mq.Reason{mq.ReasonRejected, mq.ReasonTTL, mq.ReasonLength, mq.ReasonDeliveryLimit}

// reasonChains returns every sequence of the given number of reasons.
func reasonChains(length int) (all [][]mq.Reason) {
	if length == 0 {
		return [][]mq.Reason{nil}
	}
	for _, rest := range reasonChains(length - 1) {
		for _, reason := range deathReasons {
			all = append(all, append([]mq.Reason{reason}, rest...))
		}
	}
	return all
}

func chainQueue(step int) string {
	if step == 0 {
		return workQueue
	}
	return fmt.Sprint("dead", step)
}

// chainHistory returns the history of a message that passes through a chain of queues, where queue
// i delivers it and then dead-letters it for reasons[i]. The queue at index early, if any, does so
// without cause, but reports plausible details. The message has a different number in each queue.
func chainHistory(reasons []mq.Reason, early int) clientHistory {
	const limit, ttl = 2, 30
	var declarations []mq.Command
	parts := []any{sent("a", 1, 2, ok)}
	d, now := got(1, 1, "a", 3), int64(3)
	for step, reason := range reasons {
		o := mq.QueueOptions{Lease: 10 * ms, DeliveryLimit: mq.NoDeliveryLimit, DeadLetters: chainQueue(step + 1)}
		isEarly, deliveries := step == early, uint32(1)
		parts = append(parts, d)
		switch reason {
		case mq.ReasonRejected:
			if !isEarly {
				parts = append(parts, settlementOf(d, mq.Rejecting, now+2))
			}
		case mq.ReasonTTL:
			o.TTL = ttl * ms
			if !isEarly {
				now += ttl
			}
		case mq.ReasonLength:
			if !isEarly {
				o.MaxLength = 1
			}
		case mq.ReasonDeliveryLimit:
			o.DeliveryLimit, deliveries = limit, limit
			if !isEarly {
				now += 12
				again := d
				again.interval, again.now, again.lease.Attempt = during(now, now+1), during(now, 0).called, limit
				parts = append(parts, again)
			}
		}
		declarations = append(declarations, mq.DeclareQueue{Queue: chainQueue(step), Options: o})
		now += 12
		d = letter(d.lease.Message+1, d.lease.Message, "a", reason, deliveries, now)
		d.origin, d.queue = chainQueue(step), chainQueue(step+1)
	}
	last := mq.DeclareQueue{Queue: d.queue, Options: mq.QueueOptions{Lease: 10 * ms, DeliveryLimit: mq.NoDeliveryLimit}}
	return historyOf(append(declarations, last), append(parts, d)...)
}

func TestDeadLetterChains(t *testing.T) {
	const noStep = -1
	for length := 1; length <= 3; length++ {
		for _, reasons := range reasonChains(length) {
			assert.Empty(t, chainHistory(reasons, noStep).brokenRules(), "%v", reasons)
			for early := range reasons {
				assert.Equal(t, rule(deadLetters), chainHistory(reasons, early).brokenRules(), "%v, too early at step %d", reasons, early)
			}
		}
	}
}
