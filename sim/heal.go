package sim

import (
	"fmt"
	"slices"

	"quorumlab/node"
)

// Heal repairs machines and the links between them permanently, as if all faults had
// ended for them. Faults continue to affect other machines. It begins the second phase
// of a run, in which a healed quorum must make progress whatever happens to the rest.
type Heal struct {
	Instant
	// Target selects the machines. Include Clients, or they can't reach the healed
	// servers.
	Target Target `json:"target"`
}

// Kind implements Fault.
func (Heal) Kind() string { return "heal" }

func (f Heal) traits() Traits { return Traits{Heals: f.Target} }

// Label implements Fault.
func (f Heal) Label() string { return fmt.Sprintf("%s healed", f.Target) }

func (f Heal) String() string { return fmt.Sprintf("%s healed, %v", f.Target, f.Instant) }

func (f Heal) validate() error {
	return allValid(f.Instant.validate(), f.Target.validate("target"))
}

func (f Heal) begin(w *World, s *stream) effect {
	targets := w.resolve(f.Target, s)
	for _, m := range w.machines {
		m.healed = m.healed || targets.has(m)
	}
	w.refresh()
	for _, m := range slices.Clone(w.machines) {
		if m.healed {
			w.bootIfDown(m)
		}
	}
	return effect{}
}

// Healed reports whether a machine has been healed.
func (w *World) Healed(id node.ID) bool {
	m := w.machine(id)
	return m != nil && m.healed
}
