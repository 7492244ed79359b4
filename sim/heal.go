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

func (h Heal) traits() Traits { return Traits{Heals: h.Target} }

// Label implements Fault.
func (h Heal) Label() string { return fmt.Sprintf("%s healed", h.Target) }

func (h Heal) String() string { return fmt.Sprintf("%s healed, %v", h.Target, h.Instant) }

func (h Heal) validate() error {
	return allValid(h.Instant.validate(), h.Target.validate("target"))
}

func (h Heal) begin(w *World, s *stream) effect {
	targets := w.resolve(h.Target, s)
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
