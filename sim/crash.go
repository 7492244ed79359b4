package sim

import "fmt"

// Crash takes machines down. They lose their memory and an arbitrary part of the data
// that their disks had not synced. They boot again when the fault ends.
type Crash struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (Crash) Kind() string { return "crash" }

func (c Crash) traits() Traits { return Traits{Affects: PartPower, Stops: c.Target} }

// Label implements Fault.
func (c Crash) Label() string { return fmt.Sprintf("%s down", c.Target) }

func (c Crash) String() string { return fmt.Sprintf("crash of %s, %v", c.Target, c.Span) }

func (c Crash) validate() error {
	return allValid(c.Span.validate(), c.Target.validate("target"))
}

func (c Crash) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(c.Target, s), func(c *machineCondition) { c.down = true })
}
