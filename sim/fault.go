package sim

import (
	"fmt"
	"time"

	"quorumlab/internal/text/names"
)

// Fault is a failure, such as a crash or a network partition, that is injected into a run at a
// given time. Faults are plain values, so they can be compared, printed, saved, edited and removed.
// Each fault has a separate random stream, derived from the seed and the fault's fields, so
// removing one fault doesn't change the random choices of the others.
type Fault interface {
	// String returns a one-line description of the fault, including when it occurs.
	fmt.Stringer
	// Kind returns the name that identifies the fault's type in schedule files, such as "crash" or
	// "partition".
	Kind() string
	// Label returns a short description of the fault for use in figures.
	Label() string
	// Window returns the times at which the fault begins and ends. The end is zero if the fault
	// never ends, and equals the start if the fault is instantaneous.
	Window() (start, end time.Duration)

	// traits describes the fault's effects. See TraitsOf.
	traits() Traits
	// validate returns an error for the first invalid field.
	validate() error
	// begin is called when the fault begins. It resolves the fault's targets and returns the
	// fault's effect.
	begin(w *World, s *stream) effect
}

// effect describes how an active fault changes the conditions of machines and links. A nil function
// changes nothing. The simulator computes each condition by starting from the configuration and
// applying every active fault in turn, so overlapping faults need not be aware of each other.
type effect struct {
	machine func(m *machine, c *machineCondition)
	link    func(from, to *machine, c *linkCondition)
	metered bool // whether the link function changes the bandwidth
	// end, if not nil, is called when the fault ends, before conditions are recomputed.
	end func()
}

// onMachines returns an effect that applies change to each of the given machines.
func onMachines(machines machineSet, change func(c *machineCondition)) effect {
	return effect{machine: func(m *machine, c *machineCondition) {
		if machines.has(m) {
			change(c)
		}
	}}
}

// onLinksOf returns an effect that applies change to every link to or from the given machines.
func onLinksOf(machines machineSet, change func(c *linkCondition)) effect {
	return effect{link: func(from, to *machine, c *linkCondition) {
		if machines.has(from) || machines.has(to) {
			change(c)
		}
	}}
}

// Duration is a time.Duration that is encoded as a string, such as "1.5s".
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

// Span is the time interval during which a fault is active. Faults that have a duration embed it.
type Span struct {
	Start Duration `json:"start"`
	End   Duration `json:"end,omitempty"` // if zero, the fault lasts until the end of the run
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

// Instant is the time at which an instantaneous fault occurs. Such faults embed it instead of a
// [Span].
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

// allValid returns the first non-nil error, or nil if there is none.
func allValid(fields ...error) error {
	for _, err := range fields {
		if err != nil {
			return err
		}
	}
	return nil
}

// probability returns an error for the named field unless p is between 0 and 1.
func probability(field string, p float64) error {
	if !(p >= 0 && p <= 1) {
		return names.Errorf(field, "%v is not a probability between 0 and 1", p)
	}
	return nil
}

// notNegative returns an error for the named field if value is negative.
func notNegative[T int | Duration](field string, value T) error {
	if value < 0 {
		return names.Errorf(field, "%v is negative", value)
	}
	return nil
}

// either returns the probability that at least one of two independent events occurs.
//
// The conversion prevents the compiler from fusing the multiplication and subtraction, which would
// round differently on some processors.
func either(p, q float64) float64 { return p + q - float64(p*q) }
