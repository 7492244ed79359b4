package sim

import (
	"fmt"

	"quorumlab/internal/text/names"
)

// SlowCPU increases the CPU time that machines need to handle each message. When the fault ends,
// the extra cost is also removed from any message that is still being handled.
type SlowCPU struct {
	Span
	Target     Target       `json:"target"`
	PerMessage Distribution `json:"perMessage"`
}

// Kind implements Fault.
func (SlowCPU) Kind() string { return "slow-cpu" }

func (SlowCPU) traits() Traits { return Traits{Affects: PartPower, Delays: true} }

// Label implements Fault.
func (f SlowCPU) Label() string { return fmt.Sprintf("%s slow", f.Target) }

func (f SlowCPU) String() string {
	return fmt.Sprintf("each message takes %v of extra CPU time on %s, %v", f.PerMessage, f.Target.phrase(), f.Span)
}

func (f SlowCPU) validate() error {
	err := allValid(f.Span.validate(), f.Target.validate("target"), named("perMessage", f.PerMessage.Validate()))
	if err == nil && f.PerMessage.isZero() {
		err = names.Errorf("perMessage", "missing or zero")
	}
	return err
}

func (f SlowCPU) begin(w *World, s *stream) effect {
	targets, seed := w.resolve(f.Target, s), s.Uint64()
	return onMachines(targets, func(c *machineCondition) {
		c.slow = append(c.slow, slowness{f.PerMessage, seed})
	})
}

// slowness is the extra CPU cost that one SlowCPU fault adds to each message. The sampled cost
// depends only on the fault and the number of messages that the machine has handled, so other
// faults don't change it.
type slowness struct {
	extra Distribution
	seed  uint64
}

func (s *slowness) costs(m *machine) int64 {
	draws := streamOf(s.seed^m.world.branch, purposeDrag, uint64(m.id), m.handled)
	return int64(s.extra.sample(&draws))
}

// named prefixes err with the name of a field. It returns nil if err is nil.
func named(field string, err error) error {
	if err != nil {
		return names.Errorf(field, "%w", err)
	}
	return nil
}
