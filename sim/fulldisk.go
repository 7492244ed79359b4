package sim

import "fmt"

// FullDisk makes the targets' disks run out of space. Every attempt to append to or replace a file
// fails with node.ErrNoSpace and has no effect, regardless of its size. Files can still be
// truncated and removed, but doing so frees no space. No data is lost.
type FullDisk struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (FullDisk) Kind() string { return "full-disk" }

func (FullDisk) traits() Traits { return Traits{Affects: PartDisk} }

// Label implements Fault.
func (f FullDisk) Label() string { return diskLabel(f.Target, "full") }

// diskLabel returns the label of a fault that puts the target's disks into a state such as "full".
func diskLabel(t Target, state string) string {
	if t == All {
		return "all disks " + state
	}
	return fmt.Sprintf("%s disk on %s", state, t)
}

func (f FullDisk) String() string {
	return fmt.Sprintf("full disk on %s, %v", f.Target.phrase(), f.Span)
}

func (f FullDisk) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f FullDisk) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.disk.full = true })
}
