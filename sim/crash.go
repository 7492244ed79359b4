package sim

import "fmt"

// Crash takes machines down, and reboots them when the fault ends. A crashed machine loses its
// memory and an arbitrary subset of its unsynced writes.
type Crash struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (Crash) Kind() string { return "crash" }

func (f Crash) traits() Traits { return Traits{Affects: PartPower, Stops: f.Target} }

// Label implements Fault.
func (f Crash) Label() string { return fmt.Sprintf("%s down", f.Target) }

func (f Crash) String() string { return fmt.Sprintf("crash of %s, %v", f.Target.phrase(), f.Span) }

func (f Crash) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f Crash) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.down = true })
}
