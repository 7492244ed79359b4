package sim

import "fmt"

// DiskErrors makes disk operations fail with node.ErrIO, each with its own probability.
// A failed write has no effect, or writes part of an append, or takes full effect.
// After a failed sync, the data that it covers stays pending, so a later sync may make
// it durable; for the other kind of failure, see FailedSync. Data that is acknowledged
// only after a successful sync is never lost.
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
func (f DiskErrors) Label() string { return fmt.Sprintf("disk of %s fails", f.Target) }

func (f DiskErrors) String() string {
	return fmt.Sprintf("disk of %s fails %g of reads, %g of writes, %g of syncs, %v", f.Target, f.Read, f.Write, f.Sync, f.Span)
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
