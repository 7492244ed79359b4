package mqjudge

import (
	"quorumlab/linearizability"
	"quorumlab/mq"
)

// mayBeGone returns how many confirmed messages of a queue may legitimately never have been
// delivered, neither there nor as dead letters.
func (ck checker) mayBeGone(queue string, lost []linearizability.Message) (gone uint64) {
	for _, next := range ck.Topology.deadLetterPath(queue) {
		gone += ck.mayVanishIn(next, lost)
	}
	return gone
}

// mayVanishIn adds up three numbers: messages that a queue says it dropped, messages
// requested by clients that got no answer, and removed messages, as clients were told.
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
		if ck.removes(queue, true, endOfTime) { // it has lost the number of dropped messages
			gone = uint64(len(lost))
		}
	}
	return gone + ck.removed(queue, lost)
}

// removed returns how many of the lost messages a purge or the deletion of a queue may have
// removed.
func (ck checker) removed(queue string, lost []linearizability.Message) uint64 {
	told, possible := uint64(0), uint64(0)
	var since int64 // when the last removal ended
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

// sentAt returns when each message was first sent.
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

// removes reports whether a client may have removed messages of a queue, or the queue itself,
// before a time.
func (ck checker) removes(queue string, wholeOnly bool, before int64) bool {
	for _, r := range ck.removals {
		if r.queue == queue && (r.whole || !wholeOnly) && r.call < before {
			return true
		}
	}
	return false
}

// endOfTime is later than every event.
const endOfTime = int64(1) << 62
