package sim

import (
	"cmp"
	"fmt"
	"reflect"
	"time"
)

// Divergence describes the first difference between two runs that should be identical.
type Divergence struct {
	// First and Second describe the differing event in each run. If a run has no such event, its
	// field contains the run's failure, or is empty.
	First, Second string
	Number        uint64 // position of the event in the trace
}

func (d *Divergence) Error() string {
	show := func(s string) string {
		if s == "" {
			return "(no event)"
		}
		return s
	}
	return fmt.Sprintf("not deterministic: event %d differs:\n  %s\n  %s", d.Number, show(d.First), show(d.Second))
}

// Lockstep checks that a run is deterministic by stepping through two identically constructed
// worlds side by side. It returns a *Divergence as soon as an event differs, even if only in the
// contents of a message. It returns nil once both worlds have reached the given virtual time, run
// out of events, or failed in the same way. Only the current step is kept in memory, so the runs
// can be arbitrarily long.
func Lockstep(a, b *World, until time.Duration) error {
	var left, right recording
	a.Observe(&left)
	b.Observe(&right)
	for {
		left.events, right.events = left.events[:0], right.events[:0]
		more, moreToo := a.steps(int64(until), 1) == 1, b.steps(int64(until), 1) == 1
		if d := left.differs(&right); d != nil {
			// If one run has no event, report its failure instead.
			d.First, d.Second = cmp.Or(d.First, a.failed()), cmp.Or(d.Second, b.failed())
			return d
		}
		if a.Fingerprint() != b.Fingerprint() || more != moreToo || a.failed() != b.failed() {
			return &Divergence{First: left.ending(a), Second: right.ending(b), Number: a.Events()}
		}
		if !more {
			return nil
		}
	}
}

// failed returns the run's failure message, or "" if the run has not failed.
func (w *World) failed() string {
	if w.failure == nil {
		return ""
	}
	return w.failure.Error()
}

// recording is an observer that collects the events of a single step.
type recording struct{ events []Event }

func (r *recording) Observe(e *Event) { r.events = append(r.events, *e) }

// ending returns the failure or last event of a step. It is used to describe runs that diverged
// even though their events were equal.
func (r *recording) ending(w *World) string {
	if last := len(r.events) - 1; w.failure == nil && last >= 0 {
		return r.events[last].String()
	}
	return w.failed()
}

func (r *recording) differs(other *recording) *Divergence {
	for i := range max(len(r.events), len(other.events)) {
		var a, b *Event
		if i < len(r.events) {
			a = &r.events[i]
		}
		if i < len(other.events) {
			b = &other.events[i]
		}
		if a != nil && b != nil && sameEvent(*a, *b) {
			continue
		}
		d := &Divergence{}
		if a != nil {
			d.First, d.Number = a.String(), a.Number
		}
		if b != nil {
			d.Second, d.Number = b.String(), b.Number
		}
		return d
	}
	return nil
}

// sameEvent reports whether two events are deeply equal. Because reflection is slow, it uses
// reflect.DeepEqual only for the values that handlers supply.
func sameEvent(a, b Event) bool {
	if !reflect.DeepEqual(a.Message, b.Message) || !reflect.DeepEqual(a.Note, b.Note) || !reflect.DeepEqual(a.Err, b.Err) {
		return false
	}
	a.Message, b.Message = nil, nil
	a.Note, b.Note = nil, nil
	a.Err, b.Err = nil, nil
	return a == b
}
