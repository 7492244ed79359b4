package sim

import (
	"fmt"
	"time"

	"quorumlab/internal/text/names"
)

// Fault is one thing that goes wrong for a while. Faults are plain values: they can be
// compared, printed, saved, edited and removed. Each fault has its own random numbers,
// which depend on the seed and on the fault itself. Removing one fault doesn't change
// the others.
type Fault interface {
	// String describes the fault and its time in a sentence.
	fmt.Stringer
	// Kind is the name of this kind of fault in files, such as "crash" or "partition".
	Kind() string
	// Label names the fault in a few words, for pictures.
	Label() string
	// Window returns when the fault begins and ends. The end is zero if it never ends,
	// and equal to the start if it is an instant.
	Window() (start, end time.Duration)

	// traits says what the fault does, see TraitsOf.
	traits() Traits
	// validate reports the first invalid field.
	validate() error
	// begin resolves the fault's targets when it begins.
	begin(w *World, s *stream) effect
}

// effect is the effect of an active fault whose targets are resolved. It describes how
// the fault changes the condition of a machine or a link; a nil function changes
// nothing. The current condition is that of the configuration, changed by each active
// fault in turn. Overlapping faults therefore don't need to know about each other.
type effect struct {
	machine func(m *machine, c *machineCondition)
	link    func(from, to *machine, c *linkCondition)
	metered bool // whether link changes the bandwidth
	// end is called when the fault ends, before conditions change.
	end func()
}

// onMachines is the effect of a fault on a set of machines.
func onMachines(machines machineSet, change func(c *machineCondition)) effect {
	return effect{machine: func(m *machine, c *machineCondition) {
		if machines.has(m) {
			change(c)
		}
	}}
}

// onLinksOf is the effect of a fault on every link from or to a set of machines.
func onLinksOf(machines machineSet, change func(c *linkCondition)) effect {
	return effect{link: func(from, to *machine, c *linkCondition) {
		if machines.has(from) || machines.has(to) {
			change(c)
		}
	}}
}

// Duration is a time.Duration that is written as text in files, such as "1.5s".
type Duration time.Duration

func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	if err != nil {
		return fmt.Errorf("%q is not a duration such as 1.5s or 20ms", text)
	}
	*d = Duration(parsed)
	return nil
}

// Span is the time during which a fault is active. It is embedded in faults.
type Span struct {
	Start Duration `json:"start"`
	End   Duration `json:"end,omitempty"` // zero: until the end of the run
}

// Between returns the span from start to end.
func Between(start, end time.Duration) Span { return Span{Duration(start), Duration(end)} }

// Window implements Fault.
func (s Span) Window() (start, end time.Duration) {
	return time.Duration(s.Start), time.Duration(s.End)
}

func (s Span) validate() error {
	switch {
	case s.Start < 0:
		return names.Errorf("start", "%v is negative", s.Start)
	case s.End != 0 && s.End <= s.Start:
		return names.Errorf("end", "%v is not after the start, %v", s.End, s.Start)
	}
	return nil
}

func (s Span) String() string {
	if s.End == 0 {
		return "from " + s.Start.String() + " on"
	}
	return s.Start.String() + " to " + s.End.String()
}

// Instant is the time of a fault without duration. It is embedded in faults.
type Instant struct {
	At Duration `json:"at"`
}

// At returns the instant at the given time.
func At(at time.Duration) Instant { return Instant{Duration(at)} }

// Window implements Fault.
func (i Instant) Window() (start, end time.Duration) {
	return time.Duration(i.At), time.Duration(i.At)
}

func (i Instant) validate() error {
	if i.At <= 0 { // at time zero, no machine has started yet
		return names.Errorf("at", "%v is not positive", i.At)
	}
	return nil
}

func (i Instant) String() string { return fmt.Sprintf("at %v", i.At) }

// allValid returns the first error, if any.
func allValid(fields ...error) error {
	for _, err := range fields {
		if err != nil {
			return err
		}
	}
	return nil
}

// probability checks that a field is a probability.
func probability(field string, p float64) error {
	if !(p >= 0 && p <= 1) {
		return names.Errorf(field, "%v is not a probability between 0 and 1", p)
	}
	return nil
}

// notNegative checks that a field is zero or more.
func notNegative[T int | Duration](field string, value T) error {
	if value < 0 {
		return names.Errorf(field, "%v is negative", value)
	}
	return nil
}

// either returns the probability that at least one of two independent events happens.
//
// The conversion prevents the compiler from fusing the product with the subtraction,
// which some processors round differently.
func either(p, q float64) float64 { return p + q - float64(p*q) }
