package sim

import "fmt"

// BitRot flips one random bit of durable data on each target's disk. It has no effect on a disk
// without durable data. The corruption becomes visible only when the machine reboots after a crash.
// Until then, the process reads from the operating system's cache, and rewriting the data repairs
// it.
//
// BitRot can destroy acknowledged data on every machine that it affects.
type BitRot struct {
	Instant
	Target Target `json:"target"`
	File   string `json:"file,omitempty"` // name of the file to corrupt; if empty, any file
	// Settled restricts the corruption to settled data, as defined at [LostWrite.Settled].
	Settled bool `json:"settled,omitempty"`
}

// Kind implements Fault.
func (BitRot) Kind() string { return "bit-rot" }

func (f BitRot) traits() Traits {
	return Traits{Affects: PartDisk, Damages: true, OnlyHandlers: f.Settled}
}

// Label implements Fault.
func (f BitRot) Label() string { return fmt.Sprintf("bit rot on %s", f.Target) }

func (f BitRot) String() string {
	file := ""
	if f.File != "" {
		file = " in file " + f.File
	}
	return fmt.Sprintf("bit rot%s on %s%s, %v", file, f.Target.phrase(), onlySettled(f.Settled), f.Instant)
}

func (f BitRot) validate() error {
	return allValid(f.Instant.validate(), f.Target.validate("target"))
}

func (f BitRot) begin(w *World, s *stream) effect {
	targets := w.resolve(f.Target, s)
	seed := s.Uint64()
	for _, m := range w.machines {
		if targets.has(m) && !m.healed {
			random := streamOf(seed, uint64(m.id))
			before := w.stats.DiskDamage
			m.disk.rot(f.File, f.Settled, &random)
			if w.stats.DiskDamage > before || w.driver != nil { // package programs simulates a separate file system
				w.beginning.hit(m)
			}
			m.rots, m.rotFile = m.rots+1, f.File
		}
	}
	return effect{}
}
