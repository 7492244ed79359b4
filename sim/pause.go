package sim

import (
	"fmt"
	"slices"

	"quorumlab/node"
)

// Pause suspends machines, like a long garbage collection or a frozen virtual machine. Nothing is
// lost: messages, completed syncs and expired timers accumulate in the inbox, and are handled when
// the fault ends. At that point, any messages from an unfinished handler call are sent, and a
// machine that was booting starts its handler. The process notices only that its clock has
// advanced.
type Pause struct {
	Span
	Target Target `json:"target"`
}

// Kind implements Fault.
func (Pause) Kind() string { return "pause" }

func (Pause) traits() Traits { return Traits{Affects: PartPower, Delays: true, Pauses: true} }

// Label implements Fault.
func (f Pause) Label() string { return fmt.Sprintf("%s paused", f.Target) }

func (f Pause) String() string { return fmt.Sprintf("pause of %s, %v", f.Target.phrase(), f.Span) }

func (f Pause) validate() error {
	return allValid(f.Span.validate(), f.Target.validate("target"))
}

func (f Pause) begin(w *World, s *stream) effect {
	return onMachines(w.resolve(f.Target, s), func(c *machineCondition) { c.paused = true })
}

// Pauses returns the intervals during which a client was paused, in chronological order. If the
// client is still paused, the last interval has a zero End. It is exported for Quorumlab's own
// packages.
func (w *World) Pauses(client node.ID) []Span { return slices.Clone(w.known(client).pauses) }

// recordPause records the beginning or end of a client's pause. It does nothing for servers.
func (m *machine) recordPause() {
	now := Duration(m.world.Now())
	switch {
	case m.isServer():
	case m.condition.paused:
		m.pauses = append(m.pauses, Span{Start: now})
	default:
		m.pauses[len(m.pauses)-1].End = now
	}
}
