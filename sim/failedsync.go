package sim

import "fmt"

// FailedSync makes syncs fail with node.ErrIO and marks their data as written, even though it never
// reached the disk. It applies to every sync that completes while the fault is active. Reads still
// return the data, but no later sync writes it, and a crash loses it. Many file systems behave this
// way (Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020).
//
// Data that is acknowledged only after a successful sync is safe, unless the process retries a
// failed sync and assumes that the earlier data is now durable. A process makes this assumption
// implicitly if it reads its predecessor's data at startup and does not rewrite it.
type FailedSync struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (FailedSync) Kind() string { return "failed-sync" }

func (FailedSync) traits() Traits { return Traits{Affects: PartDisk} }

// Label implements Fault.
func (f FailedSync) Label() string { return fmt.Sprintf("failed syncs on %s", f.Target) }

func (f FailedSync) String() string {
	return fmt.Sprintf("syncs on %s fail and lose their data, %v", f.Target.phrase(), f.Span)
}

func (f FailedSync) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f FailedSync) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.disk.syncForgets = true })
}
