package mqjudge

import (
	"cmp"
	"fmt"

	"quorumlab/mq"
)

// If a run ends before its queues are empty, a message that no consumer received may be lost, or may
// still be waiting. This file records the outcomes that are already known, and finds the remaining
// messages that could still be dropped.

// followUnreadDeadLetters determines the state of each dead letter that no consumer received.
func (t *tracer) followUnreadDeadLetters() {
	for _, name := range t.names {
		trace := t.traces[name]
		if trace.Dead || !trace.removal.deadLettered {
			continue
		}
		for _, queue := range t.Topology.deadLetterPath(name.queue) {
			removal := t.Transcript.removed[queueValue{queue, name.value}]
			if !removal.deadLettered {
				trace.waitsIn, trace.isDropped = queue, removal.at > 0
				break
			}
		}
		if !trace.isDropped {
			t.markDead(trace, trace.removal.reason, trace.removal.at)
		}
	}
}

// markUnreadRecords flags the log records that retention has deleted, and those that a consumer holds.
func (t *tracer) markUnreadRecords() {
	wasFetched := make(map[traceName]bool)
	t.eachFetched(t.repeats, func(name traceName, f fetched, _ mq.Record) {
		wasFetched[name] = wasFetched[name] || f.group != ""
	})
	for _, s := range t.sends {
		partitions := t.Audit.Logs[s.queue].Partitions
		if s.offset < 0 || int(s.partition) >= len(partitions) || uint64(s.offset) >= partitions[s.partition].Start {
			continue
		}
		name := t.repeats.ofPublish(&s.enqueue)
		trace := t.traces[name]
		trace.isDeleted, trace.isDropped = true, !wasFetched[name]
	}
	for _, w := range t.Held {
		if trace := t.traces[w.traceName()]; trace != nil && w.Group != "" {
			trace.isBuffered = true
		}
	}
}

// isSkipped reports whether no consumer can process a log record from now on.
func (t *Trace) isSkipped() bool { return t.isDropped || t.Committed > 0 && !t.isBuffered }

// countAtRisk sets [Record.AtRisk] and [Record.RiskyOption].
func (t *tracer) countAtRisk() {
	risky := t.riskyOptions()
	for _, name := range t.names {
		trace := t.traces[name]
		queue, remains := t.remainsIn(trace)
		option := risky[queue]
		if trace.isDeleted && !trace.isBuffered { // its consumer would discard it in a rebalance
			option = cmp.Or(option, "RetainCount")
		}
		if !remains || option == "" {
			continue
		}
		t.record.AtRisk++
		kind := "queue"
		if _, isLog := t.Topology.Logs[queue]; isLog {
			kind = "log"
		}
		t.record.RiskyOption = cmp.Or(t.record.RiskyOption, fmt.Sprintf("the %s option of %s %q", option, kind, queue))
	}
}

// remainsIn returns the queue or log in which a confirmed message is still waiting or being processed.
func (t *tracer) remainsIn(trace *Trace) (queue string, remains bool) {
	_, isLog := t.Topology.Logs[trace.Queue]
	switch {
	case trace.Confirmed == 0, trace.lostAt > 0, trace.isDropped:
		return "", false
	case trace.waitsIn != "":
		return trace.waitsIn, true
	case isLog:
		return trace.Queue, trace.Deliveries == 0
	}
	return trace.Queue, !trace.hasLeft()
}

// riskyOptions returns, for each queue and log that could still drop a message, the option that allows it.
// Apart from expiry, a message is dropped only if a consumer fails, which we expect if poison remains or
// if consumers were still failing after the producers had stopped. Earlier failures may be due to a fault.
func (t *tracer) riskyOptions() map[string]string {
	risky := make(map[string]string)
	last := t.lastDeliveries()
	for _, name := range t.names {
		if option := t.lateFailure(t.traces[name], last[name].delivery); option != "" {
			risky[name.queue] = cmp.Or(risky[name.queue], option)
		}
	}
	for _, queue := range t.awaitingPoison() {
		if o, isQueue := t.Topology.Queues[queue]; isQueue && o.Contract != mq.AtMostOnce && limitOf(o) > 0 {
			risky[queue] = "DeliveryLimit"
		}
	}
	for queue := range t.Topology.Queues {
		if t.expires(queue) {
			risky[queue] = "TTL"
		}
	}
	for log, o := range t.Topology.Logs {
		if o.RetainAge > 0 {
			risky[log] = "RetainAge"
		}
	}
	return risky
}

// awaitingPoison returns the queues, in any order, for which a producer still holds a poison message because
// they are full.
func (t *tracer) awaitingPoison() (queues []string) {
	for value, making := range t.Transcript.Made {
		publish, isPublisher := t.Plans[making.Machine].(mq.Publish)
		if !making.Poison || !isPublisher || t.Transcript.abandoned[value] > 0 {
			continue
		}
		for _, queue := range t.Topology.targets(publish.Exchange, publish.Key) {
			if trace := t.traces[traceName{queue: queue, value: value}]; trace == nil || trace.Confirmed == 0 {
				queues = append(queues, queue)
			}
		}
	}
	return queues
}

// lateFailure returns the option that could drop more messages, if this message shows that its consumers
// keep failing, and otherwise "". The last argument is the message's last delivery, if any.
func (t *tracer) lateFailure(trace *Trace, last delivery) (option string) {
	options, isQueue := t.Topology.Queues[trace.Queue]
	queue, remains := t.remainsIn(trace)
	remains = remains && queue == trace.Queue
	wasLostLate := trace.lostAt > t.PublishedUntil && trace.removal.at == 0
	switch {
	case !isQueue:
		if wasLostLate && trace.Committed > 0 && !trace.isDeleted {
			return "CommitFirst"
		}
	case options.Contract == mq.AtMostOnce:
		if wasLostLate || remains && trace.Poison {
			return "Contract"
		}
	case trace.RemovalReason() == mq.ReasonRejected && last.ended > t.PublishedUntil:
		return "Reject"
	case limitOf(options) > 0:
		isOverdue := trace.Deliveries > 0 && t.End-last.ended > last.length
		isFailing := remains && (trace.Poison || trace.Deliveries > 1 || isOverdue)
		wasRedeliveredLate := trace.Deliveries > 1 && trace.Delivered > t.PublishedUntil
		reachedLimitLate := trace.RemovalReason() == mq.ReasonDeliveryLimit && last.ended > t.PublishedUntil && !trace.Poison
		if isFailing || wasRedeliveredLate && !trace.Poison || reachedLimitLate {
			return "DeliveryLimit"
		}
	}
	return ""
}
