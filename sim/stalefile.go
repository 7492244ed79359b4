package sim

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
)

// StaleFile makes disks silently discard each new version of a file that is replaced as a whole.
// The sync succeeds, but the disk keeps the old version, whose checksum is still valid. The loss
// becomes visible only when the machine reboots after a crash.
//
// StaleFile can destroy acknowledged data on every machine that it affects. To tolerate it, store
// two copies of the file with version numbers, so that one copy is always up to date.
type StaleFile struct {
	Span
	Target Target `json:"target"`
	File   string `json:"file"`
}

// Kind implements Fault.
func (StaleFile) Kind() string { return "stale-file" }

func (StaleFile) traits() Traits { return Traits{Affects: PartDisk, Damages: true} }

// Label implements Fault.
func (f StaleFile) Label() string { return fmt.Sprintf("stale file on %s", f.Target) }

func (f StaleFile) String() string {
	return fmt.Sprintf("updates to file %s on %s are silently lost, %v", f.File, f.Target.phrase(), f.Span)
}

func (f StaleFile) validate() error {
	err := allValid(f.Span.validate(), f.Target.validate("target"))
	if err == nil && f.File == "" {
		err = names.Errorf("file", "missing")
	}
	return err
}

func (f StaleFile) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		c.disk.stale = append(slices.Clip(c.disk.stale), f.File)
	})
}
