package mqjudge

import (
	"quorumlab/linearizability"
	"quorumlab/mq"
)

// mayBeGone returns the maximum number of a queue's confirmed messages that may legitimately never
// have been delivered, either from that queue or as dead letters.
func (ck checker) mayBeGone(queue string, lost []linearizability.Message) (gone uint64) {
	for _, next := range ck.Topology.deadLetterPath(queue) {
		gone += ck.mayVanishIn(next, lost)
	}
	return gone
}

// mayVanishIn returns the number of messages that may legitimately have disappeared from one queue.
// This is the sum of the messages that the queue reports as discarded, those requested by
// at-most-once receives that had no response, and those removed by purges or deletions.
func (ck checker) mayVanishIn(queue string, lost []linearizability.Message) (gone uint64) {
	o := ck.Topology.Queues[queue]
	unheard := uint64(0)
	for _, r := range ck.receives {
		if r.queue == queue && !r.known {
			unheard += uint64(r.max)
		}
	}
	if o.Contract == mq.AtMostOnce {
		gone += unheard
	}
	limit := limitOf(o)
	if ck.expires(queue) || limitsLength(o) && o.Overflow == mq.DropHead || limit > 0 && unheard > 0 {
		gone += ck.Audit.Queues[queue].Discarded
		if ck.removes(queue, true, endOfTime) { // deleting the queue reset its Discarded counter
			gone = uint64(len(lost))
		}
	}
	return gone + ck.removed(queue, lost)
}

// removed returns the maximum number of lost messages that can be explained by purges or deletions
// of the queue.
func (ck checker) removed(queue string, lost []linearizability.Message) uint64 {
	told, possible := uint64(0), uint64(0)
	var since int64 // logical time at which the last removal completed
	for _, r := range ck.removals {
		switch {
		case r.queue != queue:
		case !r.known:
			told, since = uint64(len(lost)), 1<<62
		default:
			told, since = told+r.messages, max(since, r.end)
		}
	}
	sentAt := ck.sentAt()
	for _, m := range lost {
		if call, known := sentAt[queueValue{m.Key, m.Value}]; !known || call < since {
			possible++
		}
	}
	return min(told, possible)
}

// sentAt returns the logical time at which each message was first sent.
func (ck checker) sentAt() map[queueValue]int64 {
	calls := make(map[queueValue]int64)
	for _, e := range ck.enqueues {
		name := queueValue{e.queue, e.value}
		if call, known := calls[name]; !known || e.call < call {
			calls[name] = e.call
		}
	}
	return calls
}

// removes reports whether a client may have purged or deleted the queue before the given logical
// time. If wholeOnly is set, purges are ignored.
func (ck checker) removes(queue string, wholeOnly bool, before int64) bool {
	for _, r := range ck.removals {
		if r.queue == queue && (r.whole || !wholeOnly) && r.call < before {
			return true
		}
	}
	return false
}

// endOfTime is a logical time that is later than every event.
const endOfTime = int64(1) << 62
