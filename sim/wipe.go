package sim

import "fmt"

// Wipe crashes machines and erases their disks. When the fault ends, each machine boots with no
// data, like a replacement server that reuses the old server's name.
//
// If a protocol treats the replacement as the original server, the original's votes and promises
// are lost. Only some protocols and settings can tolerate this.
type Wipe struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (Wipe) Kind() string { return "wipe" }

func (f Wipe) traits() Traits { return Traits{Affects: PartPower, Stops: f.Target, Wipes: true} }

// Label implements Fault.
func (f Wipe) Label() string { return fmt.Sprintf("%s wiped", f.Target) }

func (f Wipe) String() string {
	return fmt.Sprintf("crash and disk wipe of %s, %v", f.Target.phrase(), f.Span)
}

func (f Wipe) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f Wipe) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		c.down = true
		c.disk.wiped = true
	})
}
