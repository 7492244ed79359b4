package mqjudge

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

// The clients of a scenario record when they create and process each message, and its consumers empty
// the queues. The clients of a script only send requests, and may leave messages behind. This file
// derives the missing facts from those requests, and from the drain that follows the script.

// Script exists for package lab. It describes how a script ended.
type Script struct {
	End time.Duration // time at which the script ended and the drain began
	// Drainer is the number of the client that then emptied the queues and read the logs, or zero. A
	// [Record] uses its requests only to distinguish the remaining messages from the lost ones.
	Drainer int
}

// withoutDrain returns the evidence of a script's clients. The result counts as drained, because
// markPending flags every message that may remain.
func (ev *Evidence) withoutDrain() *Evidence {
	own := &Evidence{Case: ev.Case, enqueues: ev.enqueues, sends: ev.sends}
	own.Drained = true
	own.deliveries = slices.DeleteFunc(slices.Clone(ev.deliveries), func(d delivery) bool { return ev.isDrainer(d.machine) })
	own.settled = slices.DeleteFunc(slices.Clone(ev.settled), func(s settlement) bool { return ev.isDrainer(s.machine) })
	own.fetches = slices.DeleteFunc(slices.Clone(ev.fetches), func(f fetched) bool { return ev.isDrainer(f.machine) })
	return own
}

func (ev *Evidence) isDrainer(machine int) bool {
	return ev.Script != nil && machine == ev.Script.Drainer
}

// traceScript is like traceScenario, for the run of a script. The argument includes the drain.
func (t *tracer) traceScript(all *Evidence) {
	t.record.Worked = t.scriptedWork()
	t.storeScripted()
	t.markCopies(all)
	t.removeScripted(all)
	t.deliver()
	t.settle()
	t.followLogs()
	t.settleRecords(all)
	t.markPending(all)
	t.markDiscarded()
}

// scriptedWork returns the work of a script's consumers. A consumer processes a leased message until it
// first tries to settle it. It processes a log record or an at-most-once message on arrival.
func (t *tracer) scriptedWork() (all []Work) {
	for _, d := range t.deliveries {
		w := Work{Machine: d.machine, Queue: d.queue, Value: d.value, Began: d.ended, Ended: d.ended, repeat: t.repeats.ofDelivery(d).repeat}
		if !t.isAtMostOnce(d.queue) {
			settlements := t.settlementsOf(d)
			i := slices.IndexFunc(settlements, func(s settlement) bool { return s.how != mq.Extending && !s.implied })
			if i < 0 {
				continue
			}
			w.Ended = max(w.Began, settlements[i].called)
		}
		all = append(all, w)
	}
	for _, f := range t.fetches {
		if f.group == "" {
			continue
		}
		for _, r := range f.Records {
			name := t.repeats.ofRecord(f, r)
			all = append(all, Work{
				Machine: f.machine, Queue: f.log, Group: f.group, Value: name.value, Began: f.ended, Ended: f.ended, repeat: name.repeat,
			})
		}
	}
	slices.SortStableFunc(all, func(a, b Work) int { return cmp.Compare(a.Ended, b.Ended) })
	return all
}

// storeScripted creates a trace for each publish, which is also the creation of its message.
func (t *tracer) storeScripted() {
	for e := range t.stores() {
		// The topology includes the queues and bindings that the script added after this publish.
		reachedNoQueue := e.outcome == linearizability.OutcomeOK && e.copies == 0 && !e.numbered()
		if e.isUnbound || reachedNoQueue {
			continue
		}
		trace := t.stored(e)
		trace.Machine, trace.Made = e.machine, trace.Sent
		trace.foundFull = trace.foundFull || e.foundFull && limitsLength(t.Topology.Queues[e.queue])
	}
}

// markCopies flags the messages that were delivered with multiple numbers, to the script or the drain.
func (t *tracer) markCopies(all *Evidence) {
	numbers := make(map[*Trace]uint64)
	for _, d := range all.deliveries {
		trace := t.traces[t.repeats.ofDelivery(d)]
		if trace == nil || d.reason != 0 {
			continue
		}
		numbers[trace] = cmp.Or(numbers[trace], d.number)
		trace.hasCopies = trace.hasCopies || numbers[trace] != d.number
	}
}

// removeScripted records the messages that left their queues during the script without an
// acknowledgement. A dead letter counts even if the script does not receive it.
func (t *tracer) removeScripted(all *Evidence) {
	for _, name := range t.names {
		removal, isRemoved := t.repeats.removals[name]
		if !isRemoved || removal.at > t.Script.End {
			continue
		}
		trace := t.traces[name]
		trace.remove(removal)
		if removal.deadLettered {
			t.markDead(trace, removal.reason, removal.at)
		}
	}
	// A server that creates its own state machine reports no removals.
	for _, d := range all.deliveries {
		name := t.repeats.ofDelivery(d)
		_, isRemoved := t.repeats.removals[name]
		if trace := t.traces[name]; trace != nil && d.reason != 0 && !isRemoved {
			t.markDead(trace, d.reason, min(d.ended, t.Script.End))
		}
	}
}

// settleRecords settles each log record that the script read and that every group committed.
func (t *tracer) settleRecords(all *Evidence) {
	all.eachFetched(t.repeats, func(name traceName, f fetched, r mq.Record) {
		trace := t.traces[name]
		if trace == nil {
			return
		}
		trace.Committed = cmp.Or(trace.Committed, t.commits.passed(t.groups, f.log, f.partition, r.Offset))
		if trace.Deliveries > 0 {
			trace.Settled = trace.Committed
		}
	})
}

// markPending sets [Trace.Pending], and clears [Record.Drained] if any message is pending.
func (t *tracer) markPending(all *Evidence) {
	remained := t.remainedAfterScript(all)
	for _, name := range t.names {
		trace := t.traces[name]
		_, isLog := t.Topology.Logs[name.queue]
		isGrouped := isLog && t.hasGroup(name.queue)
		isDelivered := trace.Deliveries > 0
		mayRemain := remained[name] || !all.Drained && (trace.Confirmed > 0 || isDelivered)
		switch {
		case isGrouped:
			trace.Pending = trace.Committed == 0 && (mayRemain || isDelivered)
		case isLog, t.isAtMostOnce(name.queue):
			trace.Pending = mayRemain && !isDelivered && !trace.hasLeft()
		default:
			trace.Pending = mayRemain && !trace.hasLeft()
		}
		t.record.Drained = t.record.Drained && !trace.Pending
	}
}

// hasLeft reports whether a queue's message is known to have been settled or removed.
func (t *Trace) hasLeft() bool { return t.Settled > 0 || t.Dead || t.removal.at > 0 }

// remainedAfterScript returns the messages that the drain found, or that a queue removed during the drain.
func (t *tracer) remainedAfterScript(all *Evidence) map[traceName]bool {
	remained := make(map[traceName]bool)
	for _, d := range all.deliveries {
		if all.isDrainer(d.machine) {
			remained[t.repeats.ofDelivery(d)] = true
		}
	}
	all.eachFetched(t.repeats, func(name traceName, f fetched, _ mq.Record) {
		remained[name] = remained[name] || all.isDrainer(f.machine)
	})
	for name, removal := range t.repeats.removals {
		remained[name] = remained[name] || removal.at > t.Script.End
	}
	return remained
}

// hasMemberLeft reports whether a script's group member left its group with the given request, or
// then failed to renew its session for so long that the group evicted the member.
func (ev *Evidence) hasMemberLeft(last Asked, timeout time.Duration) bool {
	_, leaves := last.Command.(mq.Leave)
	return ev.Script != nil && (leaves || last.Called+timeout < ev.Script.End)
}
