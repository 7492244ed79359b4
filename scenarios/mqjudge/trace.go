package mqjudge

import (
	"cmp"
	"errors"
	"time"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

// Trace is the life of a message in a queue or log. Times are zero if the event did not happen. If its queue
// delivers at most once, a message is Settled when its consumer has processed it.
type Trace struct {
	Queue, Value                              string
	Machine                                   int // the client that made it
	Made, Sent, Confirmed, Delivered, Settled time.Duration
	Deliveries                                int
	Dead                                      bool      // it was delivered as a dead letter
	Reason                                    mq.Reason // why, or zero
	Poison                                    bool      // no consumer can process it
	Times                                     Times

	// A record of a log counts as delivered when a member of a group has processed it. Committed is when the last
	// group had committed an offset behind it.
	Committed time.Duration

	// Discarded means that the message was confirmed and delivered, but is lost all the same. A queue has removed
	// it without an acknowledgement, a rejection or a dead letter, for example at its delivery limit. Or a log no
	// longer has it at the end. Or it was delivered at most once, and its consumer crashed before processing it.
	Discarded bool
	// Held means that it was delivered at most once, and the run ended before its consumer had processed it.
	Held bool
	// Removed is when its queue gave it up, for example because it was full. Only scenarios record that.
	Removed time.Duration
	// ByHandler means that a consumer's handler has published it, and not a producer.
	ByHandler bool
}

// good reports whether a consumer could have processed this dead letter, see [Record.DeadGood].
func (t *Trace) good() bool { return t.Reason == mq.ReasonDeliveryLimit && !t.Poison }

// why returns the reason for a dead letter.
func (t *Trace) why() string {
	switch {
	case t.good():
		return "delivery limit, good message"
	case t.Reason == mq.ReasonDeliveryLimit:
		return "delivery limit, poisoned message"
	}
	return t.Reason.String()
}

// tracer builds a Record.
type tracer struct {
	*Evidence
	record       *Record
	traces       map[queueValue]*Trace
	names        []queueValue // of the traces, in order
	depth, again map[string][]step
	dead         map[string][]step // by queue and reason
}

// trace returns the trace of a message, and makes it if necessary.
func (t *tracer) trace(queue, value string) *Trace {
	name := queueValue{queue, value}
	if t.traces[name] == nil {
		making := t.Transcript.Made[value]
		t.traces[name] = &Trace{
			Queue: queue, Value: value, Machine: making.Machine, Made: making.At, Poison: making.Poison,
			Removed: t.Transcript.removed[name].at, ByHandler: making.ByHandler,
		}
		t.names = append(t.names, name)
	}
	return t.traces[name]
}

func (t *tracer) stored(e *enqueue) {
	trace := t.trace(e.queue, e.value)
	if trace.Sent == 0 || e.called < trace.Sent {
		trace.Sent = e.called
	}
	if e.outcome == linearizability.OutcomeOK && (trace.Confirmed == 0 || e.ended < trace.Confirmed) {
		trace.Confirmed = e.ended
	}
}

func (t *tracer) delivered(queue, value string, at time.Duration) *Trace {
	trace := t.trace(queue, value)
	trace.Deliveries++
	if trace.Delivered == 0 || at < trace.Delivered {
		trace.Delivered = at
	}
	return trace
}

// deliver adds all deliveries. Records of a log count as delivered to a group when its members
// have processed them.
func (t *tracer) deliver() {
	last := make(map[queueMessage]time.Duration)
	for _, d := range t.deliveries {
		trace := t.delivered(d.origin, d.value, d.ended)
		if d.reason != 0 {
			t.died(trace, d)
			continue
		}
		name := queueMessage{d.queue, d.lease.Message}
		before, seen := last[name]
		if seen || d.lease.Attempt > 1 {
			t.record.Redelivered = append(t.record.Redelivered, d.ended)
			t.again[d.queue] = append(t.again[d.queue], step{d.ended, 1})
		}
		if seen {
			t.record.RedeliveredAfter = append(t.record.RedeliveredAfter, max(0, d.ended-before))
		}
		last[name] = d.ended
	}
	times := make(map[Work]int) // how often a group has processed a record
	for _, w := range t.record.Worked {
		if w.Group == "" {
			continue
		}
		trace, name := t.delivered(w.Queue, w.Value, w.Ended), Work{Queue: w.Queue, Group: w.Group, Value: w.Value}
		times[name]++
		if times[name] < trace.Deliveries { // another group has processed it too, which is no duplicate
			trace.Deliveries--
		}
	}
}

// died adds the delivery of a dead letter.
func (t *tracer) died(trace *Trace, d delivery) {
	if trace.Dead {
		return // it was delivered before
	}
	trace.Dead, trace.Reason = true, d.reason
	name := d.origin + ": " + trace.why()
	t.dead[name] = append(t.dead[name], step{d.ended, 1})
}

// settle adds all settlements.
func (t *tracer) settle() {
	_, deliveries := t.byMessage()
	for _, s := range t.settled {
		if s.known && (errors.Is(s.err, mq.ErrLeaseExpired) || errors.Is(s.err, mq.ErrSettled)) {
			t.record.Refused++
		}
		delivered := deliveries[queueMessage{s.queue, s.lease.Message}]
		if len(delivered) > 0 && s.known && s.err == nil && (s.how == mq.Acknowledging || s.how == mq.Rejecting) {
			if trace := t.trace(delivered[0].origin, delivered[0].value); trace.Settled == 0 {
				trace.Settled = s.ended
			}
		}
	}
}

// markDiscarded finds the delivered messages that are gone from a drained queue, although no consumer can have
// settled their last delivery.
func (t *tracer) markDiscarded() {
	if !t.Drained {
		return
	}
	unanswered := make(map[queueLease]bool)
	for _, s := range t.settled {
		if !s.known && (s.how == mq.Acknowledging || s.how == mq.Rejecting) {
			unanswered[queueLease{s.queue, s.lease}] = true
		}
	}
	for name, last := range t.lastDeliveries() {
		trace := t.traces[name]
		needsSettling := !t.isAtMostOnce(name.queue)
		mayBeSettled := trace.Settled > 0 || unanswered[queueLease{last.queue, last.lease}]
		trace.Discarded = trace.Confirmed > 0 && needsSettling && !mayBeSettled && !trace.Dead
	}
}

// settleWithoutLeases ends the messages that were delivered at most once. It needs their Times.
func (t *tracer) settleWithoutLeases() {
	for _, w := range t.Held {
		if trace := t.traces[queueValue{w.Queue, w.Value}]; trace != nil { // a dead letter has none in this queue
			trace.Held = true
		}
	}
	for _, w := range t.LostInCrash {
		if trace := t.traces[queueValue{w.Queue, w.Value}]; trace != nil {
			trace.Discarded = !trace.Held
		}
	}
	for _, w := range t.record.Worked {
		if trace := t.traces[queueValue{w.Queue, w.Value}]; trace != nil && t.isAtMostOnce(w.Queue) {
			trace.Held = false // a publisher may have sent it twice
			trace.Discarded = false
		}
	}
	for _, name := range t.names {
		trace := t.traces[name]
		if t.isAtMostOnce(name.queue) && !trace.Held && !trace.Discarded && !trace.Dead {
			trace.Settled = trace.Times.Ended
		}
	}
}

func (t *tracer) isAtMostOnce(queue string) bool {
	return t.Topology.Queues[queue].Contract == mq.AtMostOnce
}

// overflowed reports whether a full queue has refused or dropped a message. Without a dead letter, that can't be
// told from the end of a time to live.
func (t *tracer) overflowed(trace *Trace) bool {
	options := t.Topology.Queues[trace.Queue]
	vanished := t.Drained && trace.Deliveries == 0 && (trace.Confirmed == 0 || options.TTL == 0)
	return trace.Reason == mq.ReasonLength || options.MaxLength > 0 && vanished
}

// addDepth adds a message to the depth of its queue, from its confirmation until it was settled or given up.
func (t *tracer) addDepth(trace *Trace) {
	options, isQueue := t.Topology.Queues[trace.Queue]
	if !isQueue || trace.Confirmed == 0 {
		return
	}
	gone := trace.Settled
	if options.Contract == mq.AtMostOnce {
		gone = trace.Delivered
	}
	gone = cmp.Or(gone, trace.Removed)
	t.depth[trace.Queue] = append(t.depth[trace.Queue], step{trace.Confirmed, 1})
	if gone > 0 {
		t.depth[trace.Queue] = append(t.depth[trace.Queue], step{max(gone, trace.Confirmed), -1})
	}
}
