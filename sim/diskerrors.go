package sim

import "fmt"

// DiskErrors makes disk reads, writes and syncs fail with node.ErrIO, with a separate probability
// for each kind of operation. A failed write may have no effect, may take full effect or, if it is
// an append, may be partially written. After a failed sync, the data remains pending, so a later
// sync can still make it durable; see [FailedSync] for a sync failure that discards the data.
// DiskErrors never loses data that is acknowledged only after a successful sync.
type DiskErrors struct {
	Span
	Target Target  `json:"target"`
	Read   float64 `json:"read,omitempty"`
	Write  float64 `json:"write,omitempty"`
	Sync   float64 `json:"sync,omitempty"`
}

// Kind implements Fault.
func (DiskErrors) Kind() string { return "disk-errors" }

func (DiskErrors) traits() Traits { return Traits{Affects: PartDisk} }

// Label implements Fault.
func (f DiskErrors) Label() string { return fmt.Sprintf("disk errors on %s", f.Target) }

func (f DiskErrors) String() string {
	return fmt.Sprintf("disk errors on %s with probability %g per read, %g per write and %g per sync, %v",
		f.Target.phrase(), f.Read, f.Write, f.Sync, f.Span)
}

func (f DiskErrors) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"),
		probability("read", f.Read), probability("write", f.Write), probability("sync", f.Sync))
}

func (f DiskErrors) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		c.disk.readError = either(c.disk.readError, f.Read)
		c.disk.writeError = either(c.disk.writeError, f.Write)
		c.disk.syncError = either(c.disk.syncError, f.Sync)
	})
}
