package mqjudge

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/history/effects"
)

// Record is what became of the messages of a run, as plain data.
type Record struct {
	// Messages has each message once for every queue or log that it went to.
	Messages []Trace
	// Redelivered has the times of repeated deliveries in a queue, and RedeliveredAfter the times
	// since the delivery before. Dead letters are not included.
	Redelivered, RedeliveredAfter []time.Duration
	// Depth is the number of confirmed and unsettled messages of each queue, Redeliveries the
	// number of repeated deliveries so far, and Lag the number of records that a group has not
	// committed. Each series lists the changes, as clients could know them.
	Depth, Redeliveries, Lag []Series
	// DeadLetters is the number of dead letters of each queue so far, by reason.
	DeadLetters []Series
	// Worked has the times when clients processed messages.
	Worked []Work
	// Lost counts messages that were confirmed and never delivered. Duplicated counts those
	// delivered more than once in any way. Reordered counts those first delivered after a younger
	// message of the same client.
	Confirmed, Delivered, Lost, Duplicated, Reordered int
	// Dead counts delivered dead letters. Refused counts settlements of leases that had ended.
	Dead, Refused int
	// DeadGood counts the dead letters that a consumer could have processed. They reached the
	// delivery limit because their consumers returned them, were too slow, or crashed on a
	// poisoned message beside them.
	DeadGood int
	// Discarded counts the messages with [Trace.Discarded].
	Discarded int
	// Left counts the confirmed messages without a delivery, if the run has ended before the queues were empty.
	// They may still be there, so they don't count as Lost.
	Left int
	// Overflowed counts the messages that a full queue has refused or dropped.
	Overflowed int
	// IdleMembers is the number of members of groups for which their logs have no partition left.
	IdleMembers int
	// TooFewInSync has the periods in which a partition had fewer in-sync replicas than its minimum, in order.
	TooFewInSync []Period
	// Drained means that the queues were empty at the end.
	Drained bool
	// UsualUntil is how long the consumers kept their usual pace. After that they hurried, to empty the queues.
	// Zero means until the producers stopped.
	UsualUntil time.Duration
	// Journal has what the handlers of consumers did, or is nil. [Record.Effects] reads it.
	Journal effects.Journal
	// Database has what the handlers have left in the database of their jobs.
	Database map[string]string
	// Stalls has the periods in which a queue had a message for its consumers, and no running consumer had one.
	// Those of different queues may overlap.
	Stalls []Stall
}

// Effects returns how often each confirmed message of a producer has had an effect, by the text of the message.
func (r *Record) Effects(name string) map[string]int {
	counts := make(map[string]int)
	for _, m := range r.Messages {
		if m.Confirmed > 0 && !m.ByHandler {
			counts[m.Value] = len(r.Journal.Of(m.Value).Effects[name])
		}
	}
	return counts
}

// Period is a part of a run's time.
type Period struct{ Start, End time.Duration }

// WorkedTwice returns the number of messages that were processed more than once. For a log, it
// counts each group separately.
func (r *Record) WorkedTwice() int {
	times := make(map[Work]int)
	for _, w := range r.Worked {
		times[Work{Queue: w.Queue, Group: w.Group, Value: w.Value}]++
	}
	count := 0
	for _, n := range times {
		if n > 1 {
			count++
		}
	}
	return count
}

// WorksAtOnce returns how often two clients processed a message at the same time. For a log,
// these are two members of a group.
func (r *Record) WorksAtOnce() int {
	count := 0
	earlier := make(map[Work][]Work) // by message
	for _, a := range r.Worked {
		message := Work{Queue: a.Queue, Group: a.Group, Value: a.Value}
		for _, b := range earlier[message] {
			if a.Machine != b.Machine && a.Began < b.Ended && b.Began < a.Ended {
				count++
			}
		}
		earlier[message] = append(earlier[message], a)
	}
	return count
}

// Series is a number that changes over time.
type Series struct {
	Name string
	At   []time.Duration
	To   []int
}

// Record works out what became of the messages.
func (ev *Evidence) Record() *Record {
	t := tracer{
		Evidence: ev, record: &Record{Worked: ev.Transcript.Work, Drained: ev.Drained}, traces: make(map[queueValue]*Trace),
		depth: make(map[string][]step), again: make(map[string][]step), dead: make(map[string][]step),
	}
	for _, e := range ev.enqueues {
		t.stored(e)
	}
	for _, s := range ev.sends {
		t.stored(&s.enqueue)
	}
	t.deliver()
	t.settle()
	t.markDiscarded()
	t.followLogs()
	t.timeMessages()
	t.settleWithoutLeases()
	r := t.record
	r.Messages = slices.Grow(r.Messages, len(t.names))
	for _, name := range t.names {
		t.addDepth(t.traces[name])
		r.Messages = append(r.Messages, *t.traces[name])
		r.count(t.traces[name], ev.Drained)
		if t.overflowed(t.traces[name]) {
			r.Overflowed++
		}
	}
	r.Stalls = t.stalls()
	r.IdleMembers = ev.idleMembers()
	r.Reordered = reordered(r.Messages)
	r.Depth = series(t.depth)
	r.Redeliveries = series(t.again)
	r.Lag = series(ev.lag())
	r.DeadLetters = series(t.dead)
	return r
}

func (r *Record) count(t *Trace, drained bool) {
	if t.Confirmed > 0 {
		r.Confirmed++
		switch {
		case t.Discarded:
			r.Discarded++
		case t.Deliveries > 0:
		case drained:
			r.Lost++
		default:
			r.Left++
		}
	}
	if t.Deliveries > 0 {
		r.Delivered++
	}
	if t.Deliveries > 1 {
		r.Duplicated++
	}
	if t.Dead {
		r.Dead++
	}
	if t.good() {
		r.DeadGood++
	}
}

// reordered counts messages that were delivered after a younger one of the same client.
func reordered(all []Trace) int {
	byMaker := make(map[queueMessage][]Trace)
	for _, t := range all {
		if t.Delivered > 0 {
			name := queueMessage{t.Queue, uint64(t.Machine)}
			byMaker[name] = append(byMaker[name], t)
		}
	}
	count := 0
	for _, list := range byMaker {
		slices.SortStableFunc(list, func(a, b Trace) int { return cmp.Compare(a.Made, b.Made) })
		earliest := time.Duration(1<<63 - 1)
		for _, t := range slices.Backward(list) {
			if t.Delivered > earliest {
				count++
			}
			earliest = min(earliest, t.Delivered)
		}
	}
	return count
}
