package sim

import "fmt"

// LyingDisk makes syncs report success without making any data durable. It models a device that
// buffers writes in a volatile cache and ignores flush commands, and applies to every sync that
// completes while the fault is active. Sync durations are unchanged. The data remains pending until
// the first sync that completes after the fault has ended, and a crash before then preserves only
// an arbitrary subset of it.
//
// LyingDisk can destroy acknowledged data on every affected machine that crashes.
type LyingDisk struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (LyingDisk) Kind() string { return "lying-disk" }

func (LyingDisk) traits() Traits { return Traits{Affects: PartDisk, Lies: true} }

// Label implements Fault.
func (f LyingDisk) Label() string { return fmt.Sprintf("lying disk on %s", f.Target) }

func (f LyingDisk) String() string {
	return fmt.Sprintf("syncs on %s report success without writing, %v", f.Target.phrase(), f.Span)
}

func (f LyingDisk) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f LyingDisk) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.disk.syncLies = true })
}
