package sim

import (
	"cmp"
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
)

// OneMessage drops, delays or duplicates a single message that is sent while the fault is active.
// Shrinking substitutes it for faults that select messages at random.
type OneMessage struct {
	Span
	// Types selects the message types, in the same format as [Filter.Types]. If empty, all messages
	// are selected.
	Types string `json:"types,omitempty"`
	From  Target `json:"from"`
	To    Target `json:"to"`
	// Nth selects the nth matching message after the fault begins, starting at 1. If zero, it
	// defaults to 1.
	Nth int `json:"nth,omitempty"`
	// Is specifies what happens to the message: Lost, Late or Repeated.
	Is Fate `json:"is"`
	// After is the delay between sending a Late message and its arrival, or between sending a
	// Repeated message and the arrival of its duplicate.
	After Duration `json:"after,omitempty"`
}

// Fate specifies what a [OneMessage] fault does to the selected message.
type Fate string

const (
	Lost     Fate = "lost"
	Late     Fate = "late"
	Repeated Fate = "repeated" // a duplicate arrives, even if another fault drops the original
)

// Kind implements Fault.
func (OneMessage) Kind() string { return "one-message" }

func (f OneMessage) traits() Traits {
	return Traits{Affects: PartLinks, ByType: true, NamesMessage: true, Duplicates: f.Is == Repeated, OnlyHandlers: true}
}

// Label implements Fault.
func (f OneMessage) Label() string { return fmt.Sprintf("%s %s", f.message(), f.Is) }

func (f OneMessage) message() string {
	what := cmp.Or(f.Types, "message")
	if f.Nth > 1 {
		what += fmt.Sprintf(" number %d", f.Nth)
	}
	return fmt.Sprintf("%s from %s to %s", what, f.From, f.To)
}

func (f OneMessage) String() string {
	what := f.message()
	if f.Nth <= 1 {
		what = "the first " + what
	}
	switch f.Is {
	case Late:
		return fmt.Sprintf("%s is delayed and arrives after %v, %v", what, f.After, f.Span)
	case Repeated:
		return fmt.Sprintf("%s is duplicated, and the copy arrives after %v, %v", what, f.After, f.Span)
	}
	return fmt.Sprintf("%s is lost, %v", what, f.Span)
}

func (f OneMessage) validate() error {
	err := allValid(f.Span.validate(), validTypes(f.Types), f.From.validate("from"), f.To.validate("to"),
		notNegative("nth", f.Nth), notNegative("after", f.After))
	switch {
	case err != nil:
	case !slices.Contains([]Fate{Lost, Late, Repeated}, f.Is):
		err = names.Errorf("is", "%q is not one of %q, %q, %q", string(f.Is), Lost, Late, Repeated)
	case f.Is == Lost && f.After != 0:
		err = names.Errorf("after", "not allowed for a lost message, which never arrives")
	case f.Is != Lost && f.After == 0:
		err = names.Errorf("after", "missing; a %s message needs a delay, such as 100ms", f.Is)
	}
	return err
}

func (f OneMessage) begin(w *World, s *stream) effect {
	senders, receivers := w.resolve(f.From, s), w.resolve(f.To, s)
	r := new(rule)
	if f.Types != "" {
		r.types = newTypeSet(f.Types)
	}
	count := 0
	r.sent = func(m departing) (taken bool) {
		count++
		if count != max(f.Nth, 1) {
			return false
		}
		r.applied = true
		return f.strike(w, m)
	}
	return effect{link: func(from, to *machine, c *linkCondition) {
		if senders.has(from) && receivers.has(to) {
			r.addTo(c)
		}
	}}
}

// strike applies the fault to the selected message. It reports whether it has taken over the
// message, in which case the link must not deliver it.
func (f OneMessage) strike(w *World, m departing) (taken bool) {
	e := w.queue.slab[m.slot]
	arrives := w.now + int64(f.After)
	switch {
	case f.Is == Repeated:
		w.sendCopy(e, arrives)
		return false
	case m.taken: // another OneMessage fault has already handled the message
	case f.Is == Late:
		w.queue.schedule(w.now, m.link.arrivesAt(arrives), e)
	default:
		w.stats.MessagesFiltered++
		w.drop(&e, Filtered)
	}
	return true
}
