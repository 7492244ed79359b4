package sim

import "fmt"

// LostWrite makes disks silently lose each sector with the given probability during a sync that
// reports success. The file has the correct length, but a lost sector keeps its previous contents,
// or reads as zeros if it is new. The loss becomes visible only when the machine reboots after a
// crash.
//
// LostWrite can destroy acknowledged data on every machine that it affects.
type LostWrite struct {
	Span
	Target      Target  `json:"target"`
	Probability float64 `json:"probability"`
	// Settled restricts the corruption to settled data. A sector becomes settled once the process
	// has learned that the sector is durable, has then appended more data to the same file, and
	// that data has become durable too. If the machine crashes before then, the sector is intact.
	// Files that are only ever replaced are never corrupted.
	//
	// This distinction matters because a log can detect corruption in the middle, where valid data
	// follows, but cannot distinguish corruption at the end from a write that was interrupted by a
	// crash. A protocol that repairs corrupt data from other servers can therefore tolerate only
	// the loss of settled data.
	Settled bool `json:"settled,omitempty"`
}

// Kind implements Fault.
func (LostWrite) Kind() string { return "lost-write" }

func (f LostWrite) traits() Traits {
	return Traits{Affects: PartDisk, Damages: true, OnlyHandlers: f.Settled}
}

// Label implements Fault.
func (f LostWrite) Label() string { return fmt.Sprintf("lost writes on %s", f.Target) }

func (f LostWrite) String() string {
	return fmt.Sprintf("lost writes on %s with probability %g per sector%s, %v",
		f.Target.phrase(), f.Probability, onlySettled(f.Settled), f.Span)
}

func (f LostWrite) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"), probability("probability", f.Probability))
}

func (f LostWrite) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		p := &c.disk.lostWrite
		if f.Settled {
			p = &c.disk.lostWriteLater
		}
		*p = either(*p, f.Probability)
	})
}
