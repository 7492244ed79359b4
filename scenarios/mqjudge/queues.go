package mqjudge

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
	"quorumlab/mq"
)

// totalQueue accounts for every message.
func (j checker) totalQueue() {
	total, err := linearizability.CheckTotalQueue(j.accounts())
	if err != nil {
		j.blame("History", "%v", err)
		return
	}
	if len(total.Unexpected) > 0 {
		j.blame(unexpectedMessage, "never published: %v", some(total.Unexpected))
	}
	if len(total.Duplicated) > 0 {
		j.blame(duplicateMessage, "delivered more often than published: %v", some(total.Duplicated))
	}
	if !j.Drained {
		return
	}
	lost := make(map[string][]linearizability.Message)
	for _, m := range total.Lost {
		lost[m.Key] = append(lost[m.Key], m)
	}
	for _, queue := range slices.Sorted(maps.Keys(lost)) {
		if gone := j.mayBeGone(queue, lost[queue]); uint64(len(lost[queue])) > gone {
			j.blame(lostMessage, "queue %s has confirmed and never delivered %s: %v%s",
				queue, names.Count(len(lost[queue]), "message"), some(lost[queue]), describeAllowed(gone))
		}
	}
}

// describeAllowed says how many of the lost messages the rules of their queue may have dropped.
func describeAllowed(gone uint64) string {
	if gone == 0 {
		return ""
	}
	return fmt.Sprintf("; its own rules explain only %d", gone)
}

// some names the first few of many.
func some[T fmt.Stringer](all []T) string {
	var texts []string
	for _, one := range all[:min(len(all), 5)] {
		texts = append(texts, one.String())
	}
	if len(all) > 5 {
		texts = append(texts, "...")
	}
	return strings.Join(texts, ", ")
}

// queues checks that plain queues are linearizable, and that other queues keep their leases.
func (j checker) queues() {
	for _, queue := range slices.Sorted(maps.Keys(j.Topology.Queues)) {
		o := j.Topology.Queues[queue]
		if o.Contract != mq.AtMostOnce {
			j.rules(queue, o)
		} else if j.isPlain(queue) {
			j.linearizable(linearizability.Queue(), j.fifo(queue))
		}
	}
}

// publishedTwice reports whether a message without a number was sent to a queue again. Checking
// such a history needs a search, which may take forever.
func (j checker) publishedTwice(queue string) bool {
	seen := make(map[string]bool)
	for _, e := range j.enqueues {
		if e.queue != queue || e.outcome == linearizability.OutcomeFailed {
			continue
		}
		if seen[e.value] {
			return true
		}
		seen[e.value] = true
	}
	return false
}

// isPlain reports whether a queue is one of the model linearizability.Queue, with all that clients saw of it.
func (j checker) isPlain(queue string) bool {
	o := j.Topology.Queues[queue]
	return o.Contract == mq.AtMostOnce && o.MaxPriority == 0 && !j.drops(queue) && !j.Topology.namesAsDeadLetters(queue) && !j.publishedTwice(queue)
}

// drops reports whether messages may vanish from a queue while they are ready.
func (j checker) drops(queue string) bool {
	return j.expires(queue) || limitsLength(j.Topology.Queues[queue]) || j.removes(queue, false, always)
}

// rules runs CheckDeliveries. Servers measure leases with their clocks, so it is only certain if
// those were correct.
func (j checker) rules(queue string, o mq.QueueOptions) {
	rules := linearizability.DeliveryRules{Limit: int(limitOf(o)), DeadLetters: o.DeadLetters}
	if !j.ClocksFail {
		rules.Lease = j.shortestLease(queue)
	}
	deliveries, err := linearizability.CheckDeliveries(j.leased(queue, o.DeadLetters, j.shortestLease(queue)), rules)
	if err != nil {
		j.blame("History", "%v", err)
		return
	}
	text := "queue " + queue + ": " + deliveries.String()
	switch {
	case len(deliveries.HeldByTwo) > 0:
		j.blame(leaseExclusion, "%s", text)
	case len(deliveries.Revived) > 0:
		j.blame(settledTwice, "%s", text)
	case len(deliveries.TooOften) > 0:
		j.blame(deliveryLimit, "%s", text)
	case len(deliveries.DeadTooEarly) > 0:
		j.blame(deadLetters, "%s", text)
	}
}

// limitOf returns the delivery limit of a queue. Zero means no limit.
func limitOf(o mq.QueueOptions) uint32 {
	switch o.DeliveryLimit {
	case 0:
		return mq.DefaultDeliveryLimit
	case mq.NoDeliveryLimit:
		return 0
	}
	return o.DeliveryLimit
}

func (j checker) shortestLease(queue string) int64 {
	shortest := int64(mq.MaxLease)
	for _, d := range j.deliveries {
		if d.queue == queue {
			shortest = min(shortest, int64(d.length))
		}
	}
	return shortest
}
