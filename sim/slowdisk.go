package sim

import (
	"fmt"
	"math"

	"quorumlab/internal/text/names"
)

// SlowDisk slows down disk syncs by multiplying their duration by Factor and then adding PerSync.
// It applies to every sync that starts while the fault is active, and loses no data. When the fault
// ends, it also stops delaying the syncs that are still pending, so a very long PerSync stalls the
// disk for exactly the duration of the fault.
type SlowDisk struct {
	Span
	Target  Target       `json:"target"`
	PerSync Distribution `json:"perSync,omitzero"`
	Factor  float64      `json:"factor,omitempty"` // if zero, it defaults to 1
}

// Kind implements Fault.
func (SlowDisk) Kind() string { return "slow-disk" }

func (SlowDisk) traits() Traits { return Traits{Affects: PartDisk} }

// Label implements Fault.
func (f SlowDisk) Label() string { return diskLabel(f.Target, "slow") }

func (f SlowDisk) String() string {
	slowdown := fmt.Sprintf("%g times as long", f.factor())
	switch {
	case f.PerSync == Distribution{}:
	case f.factor() == 1:
		slowdown = fmt.Sprintf("%v longer", f.PerSync)
	default:
		slowdown += fmt.Sprintf(" plus %v", f.PerSync)
	}
	return fmt.Sprintf("syncs on %s take %s, %v", f.Target.phrase(), slowdown, f.Span)
}

func (f SlowDisk) factor() float64 {
	if f.Factor == 0 {
		return 1
	}
	return f.Factor
}

func (f SlowDisk) validate() error {
	err := allValid(f.Span.validate(), f.Target.validate("target"), named("perSync", f.PerSync.Validate()))
	if err == nil && !(f.Factor >= 0 && !math.IsInf(f.Factor, 1)) {
		err = names.Errorf("factor", "%v is not a positive number", f.Factor)
	}
	return err
}

func (f SlowDisk) begin(w *World, s *stream) effect {
	slow := slowSync{extra: f.PerSync, factor: f.factor(), seed: identity(f)}
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) {
		c.disk.syncTime = append(c.disk.syncTime, slow)
	})
}
