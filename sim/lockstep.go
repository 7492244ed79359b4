package sim

import (
	"cmp"
	"fmt"
	"reflect"
	"time"
)

// Divergence is the first difference between two runs that should be the same.
type Divergence struct {
	First, Second string // the event in each run, or the failure of that run; empty if there is neither
	Number        uint64 // its number in the trace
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

// Lockstep checks that a run is deterministic. It runs two worlds side by side, event
// by event. Both must have been made in the same way. If an event differs, even only in
// the content of a message, Lockstep returns a *Divergence. It returns nil when both
// worlds have reached the given virtual time, have no more events, or have failed in
// the same way. It keeps only the current step in memory, so runs can be of any length.
func Lockstep(a, b *World, until time.Duration) error {
	var left, right recording
	a.Observe(&left)
	b.Observe(&right)
	for {
		left.events, right.events = left.events[:0], right.events[:0]
		more, moreToo := a.steps(int64(until), 1) == 1, b.steps(int64(until), 1) == 1
		if d := left.differs(&right); d != nil {
			d.First, d.Second = cmp.Or(d.First, a.failed()), cmp.Or(d.Second, b.failed()) // why there is no event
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

// failed returns the message of the run's failure, or an empty string.
func (w *World) failed() string {
	if w.failure == nil {
		return ""
	}
	return w.failure.Error()
}

// recording stores the events of one step.
type recording struct{ events []Event }

func (r *recording) Observe(e *Event) { r.events = append(r.events, *e) }

// ending describes the end of a step when the events of both runs are equal but the
// runs differ otherwise.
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

// sameEvent is reflect.DeepEqual for events. It uses reflection, which is slow, only for what handlers have made.
func sameEvent(a, b Event) bool {
	if !reflect.DeepEqual(a.Message, b.Message) || !reflect.DeepEqual(a.Note, b.Note) || !reflect.DeepEqual(a.Err, b.Err) {
		return false
	}
	a.Message, b.Message = nil, nil
	a.Note, b.Note = nil, nil
	a.Err, b.Err = nil, nil
	return a == b
}
