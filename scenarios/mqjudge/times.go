package mqjudge

import (
	"time"

	"quorumlab/mq"
)

// Times says where a message has spent its time, up to the end of its last delivery. For a record of a log, that
// is its first processing, and each fetch counts as a lease. It is zero for a message that was never delivered.
type Times struct {
	// These are lengths in the service's time, which stands still while there is no leader. The rest of the
	// time from Trace.Sent to Received went into sending and replicating commands.
	Blocked    time.Duration // until a full queue had room
	Queued     time.Duration // from being stored until the first lease
	Redelivery time.Duration // from the first lease until the last
	Unknown    time.Duration // some of these, but it is not known which

	// These are the moments at which the last consumer got the message, began to work on it, and was done.
	Received, Began, Ended time.Duration
	Consumer               int // the number of that client
}

// timeMessages adds the Times to the messages of queues.
func (t *tracer) timeMessages() {
	work := make(map[Work][]Work)
	for _, w := range t.record.Worked {
		name := Work{Machine: w.Machine, Queue: w.Queue, Value: w.Value}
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
		for _, w := range work[Work{Machine: d.machine, Queue: d.queue, Value: d.value}] {
			if w.Began >= d.ended && w.Ended <= last.settled {
				times.Began = w.Began
				times.Ended = w.Ended
			} else if w.Began >= d.ended && w.Began <= last.settled && times.Ended == d.ended { // a handler goes on after it has settled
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

// lastDelivery is a delivery, with the moment at which its consumer settled it for good.
type lastDelivery struct {
	delivery
	settled time.Duration
}

// lastDeliveries returns for each message the delivery that was acknowledged or rejected, or else the latest.
func (t *tracer) lastDeliveries() map[queueValue]lastDelivery {
	settled := make(map[queueLease]settlement)
	for _, s := range t.settled {
		if s.known && s.err == nil && (s.how == mq.Acknowledging || s.how == mq.Rejecting) {
			settled[queueLease{s.queue, s.lease}] = s
		}
	}
	all := make(map[queueValue]lastDelivery)
	for _, d := range t.deliveries {
		name := queueValue{d.queue, d.value}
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
