package sim

import "fmt"

// MisdirectedWrite makes disks silently write each sector to the wrong location with the given
// probability during a sync that reports success. The data overwrites a random other sector on the
// device, in the same file or a different one, and the intended sector is left as it would be by a
// [LostWrite]. Both effects become visible only when the machine reboots after a crash.
//
// MisdirectedWrite can destroy acknowledged data on every machine that it affects, including data
// that has been durable for a long time.
type MisdirectedWrite struct {
	Span
	Target      Target  `json:"target"`
	Probability float64 `json:"probability"`
	// Settled restricts the corruption to settled data, as defined at [LostWrite.Settled]. The
	// restriction applies to both the intended sector and the overwritten sector.
	Settled bool `json:"settled,omitempty"`
}

// Kind implements Fault.
func (MisdirectedWrite) Kind() string { return "misdirected-write" }

func (f MisdirectedWrite) traits() Traits {
	return Traits{Affects: PartDisk, Damages: true, OnlyHandlers: f.Settled}
}

// Label implements Fault.
func (f MisdirectedWrite) Label() string {
	return fmt.Sprintf("misdirected writes on %s", f.Target)
}

func (f MisdirectedWrite) String() string {
	return fmt.Sprintf("misdirected writes on %s with probability %g per sector%s, %v",
		f.Target.phrase(), f.Probability, onlySettled(f.Settled), f.Span)
}

func (f MisdirectedWrite) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"), probability("probability", f.Probability))
}

func (f MisdirectedWrite) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		p := &c.disk.misdirected
		if f.Settled {
			p = &c.disk.misdirectedLater
		}
		*p = either(*p, f.Probability)
	})
}
