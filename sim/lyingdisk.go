package sim

import "fmt"

// LyingDisk makes every sync that completes meanwhile report success without making
// anything durable. Devices do this if they keep writes in a volatile cache and ignore
// flush commands. The duration of the sync doesn't change. The data stays pending: the
// first sync that completes after the fault makes it durable, and a crash before that
// keeps an arbitrary part.
//
// It can lose acknowledged data on every affected machine that crashes.
type LyingDisk struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (LyingDisk) Kind() string { return "lying-disk" }

func (LyingDisk) traits() Traits { return Traits{Affects: PartDisk, Lies: true} }

// Label implements Fault.
func (f LyingDisk) Label() string { return fmt.Sprintf("disk of %s lies", f.Target) }

func (f LyingDisk) String() string {
	return fmt.Sprintf("disk of %s lies about syncs, %v", f.Target, f.Span)
}

func (f LyingDisk) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f LyingDisk) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.disk.syncLies = true })
}
