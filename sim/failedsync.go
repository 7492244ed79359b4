package sim

import "fmt"

// FailedSync makes every sync that completes meanwhile fail with node.ErrIO, and treats
// the data that it covers as written although it is not. Reads still return the data,
// no later sync writes it, and a crash loses it. Many file systems behave like this
// (Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020).
//
// Data that is acknowledged only after a successful sync is not lost, with one
// exception: a process syncs again after a failed sync and assumes that the old data is
// now durable. A process that reads its predecessor's data at startup, and doesn't
// write it again, makes this assumption.
type FailedSync struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (FailedSync) Kind() string { return "failed-sync" }

func (FailedSync) traits() Traits { return Traits{Affects: PartDisk} }

// Label implements Fault.
func (f FailedSync) Label() string { return fmt.Sprintf("syncs of %s fail", f.Target) }

func (f FailedSync) String() string {
	return fmt.Sprintf("syncs of %s fail and lose their data, %v", f.Target, f.Span)
}

func (f FailedSync) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f FailedSync) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.disk.syncForgets = true })
}
