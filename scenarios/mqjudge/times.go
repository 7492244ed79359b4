package mqjudge

import (
	"time"

	"quorumlab/mq"
)

// Times breaks down a message's latency, up to the end of its last delivery. For a log record, it
// covers the time until the record is first processed, and treats each fetch as a lease. It is zero
// for a message that was never delivered.
type Times struct {
	// These durations are measured in service time, which does not advance while there is no
	// leader. The remaining time between Trace.Sent and Received was spent sending and replicating
	// commands.
	Blocked    time.Duration // waiting for space in a full queue
	Queued     time.Duration // from storage until the first lease
	Redelivery time.Duration // from the first lease until the last lease
	Unknown    time.Duration // time that cannot be attributed to one of the components above

	// Received, Began and Ended are the virtual times at which the last consumer received the
	// message, started processing it, and finished.
	Received, Began, Ended time.Duration
	Consumer               int // client number of the last consumer
}

// timeMessages computes the Times of each message in a queue.
func (t *tracer) timeMessages() {
	work := make(map[Work][]Work)
	for _, w := range t.record.Worked {
		name := Work{Machine: w.Machine, Queue: w.Queue, Value: w.Value, repeat: w.repeat}
		work[name] = append(work[name], w)
	}
	firstLeases := make(map[queueMessage]time.Duration)
	for _, d := range t.deliveries {
		if d.lease.Attempt == 1 {
			firstLeases[queueMessage{d.queue, d.lease.Message}] = d.now
		}
	}
	for name, last := range t.lastDeliveries() {
		d, trace := last.delivery, t.traces[name]
		times := Times{Received: d.ended, Began: d.ended, Ended: d.ended, Consumer: d.machine}
		for _, w := range work[Work{Machine: d.machine, Queue: d.queue, Value: d.value, repeat: name.repeat}] {
			if w.Began >= d.ended && w.Ended <= last.settled {
				times.Began = w.Began
				times.Ended = w.Ended
				// a handler may keep running after it settles the message
			} else if w.Began >= d.ended && w.Began <= last.settled && times.Ended == d.ended {
				times.Began = w.Began
				times.Ended = last.settled
			}
		}
		first, known := firstLeases[queueMessage{d.queue, d.lease.Message}]
		if !known {
			first, known = t.Transcript.Leased[d.queue][d.lease.Message]
		}
		times.Blocked = t.Transcript.Made[d.value].Blocked
		switch {
		case t.ClocksFail || times.Blocked+d.now-d.publish > d.ended-trace.Sent:
			times.Blocked = 0
			times.Unknown = d.ended - trace.Sent
		case known:
			times.Queued = first - d.publish
			times.Redelivery = d.now - first
		default:
			times.Unknown = d.now - d.publish
		}
		trace.Times = times
	}
}

// lastDelivery is a message's final delivery, with the time at which the consumer acknowledged or
// rejected it.
type lastDelivery struct {
	delivery
	settled time.Duration
}

// lastDeliveries returns each message's final delivery: the delivery that was acknowledged or
// rejected or, failing that, the most recent.
func (t *tracer) lastDeliveries() map[traceName]lastDelivery {
	settled := make(map[queueLease]settlement)
	for _, s := range t.settled {
		if s.known && s.err == nil && (s.how == mq.Acknowledging || s.how == mq.Rejecting) {
			settled[queueLease{s.queue, s.lease}] = s
		}
	}
	all := make(map[traceName]lastDelivery)
	for _, d := range t.deliveries {
		name := t.repeats.ofDelivery(d)
		before, seen := all[name]
		switch s, ok := settled[queueLease{d.queue, d.lease}]; {
		case d.reason != 0:
		case ok && s.ended == t.traces[name].Settled:
			all[name] = lastDelivery{d, s.called}
		case !seen || before.settled == never && d.ended > before.ended:
			all[name] = lastDelivery{d, never}
		}
	}
	return all
}
