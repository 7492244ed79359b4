package sim

import (
	"fmt"
	"slices"

	"quorumlab/node"
)

// Heal permanently repairs the target machines and the links between them, and protects them from
// later faults. Other machines remain subject to faults. Heal starts the second phase of a run, in
// which a healed quorum must make progress regardless of what happens to the rest of the cluster.
type Heal struct {
	Instant
	// Target selects the machines to heal. Include [Clients], because otherwise faults can still
	// prevent the clients from reaching the healed servers.
	Target Target `json:"target"`
}

// Kind implements Fault.
func (Heal) Kind() string { return "heal" }

func (f Heal) traits() Traits { return Traits{Heals: f.Target} }

// Label implements Fault.
func (f Heal) Label() string { return fmt.Sprintf("%s healed", f.Target) }

func (f Heal) String() string { return fmt.Sprintf("%s healed, %v", f.Target.phrase(), f.Instant) }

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
