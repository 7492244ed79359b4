package sim

import "fmt"

// BitRot flips one random bit of the durable data on the disk of each target. A disk
// without durable data is not affected. The damage appears when the machine boots again
// after a crash. Until then, the process reads from the operating system's cache, and
// rewriting the data repairs it.
//
// It can lose acknowledged data on every machine that it affects.
type BitRot struct {
	Instant
	Target Target `json:"target"`
	File   string `json:"file,omitempty"` // empty: any
	// Settled limits the damage to settled data, see LostWrite.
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
	what := "the disk"
	if f.File != "" {
		what = "file " + f.File
	}
	return fmt.Sprintf("bit rot on %s of %s%v, %v", what, f.Target, onlySettled(f.Settled), f.Instant)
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
			if w.stats.DiskDamage > before || w.driver != nil { // programs have their own files
				w.beginning.hit(m)
			}
			m.rots, m.rotFile = m.rots+1, f.File
		}
	}
	return effect{}
}
