package sim

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Heal permanently repairs the target machines and the links between them, and protects them from
// later faults other than [Drop]. Other machines remain subject to faults. Heal starts the second
// phase of a run, in which a healed quorum must make progress regardless of what happens to the rest
// of the cluster.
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
	for _, m := range w.reached() {
		m.healed = m.healed || targets.has(m)
	}
	w.refresh()
	for _, m := range slices.Clone(w.reached()) {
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

// Recovery ends the effects of earlier faults on the selected machines or links. Unlike [Heal], it
// doesn't protect them from later faults.
type Recovery struct {
	Instant
	// Target selects the machines that recover.
	Target Target `json:"target"`
	// Of specifies which component recovers.
	Of Part `json:"of"`
	// To restricts a recovery of links to those from Target to the given machines. If empty, all
	// links to and from Target recover.
	To Target `json:"to,omitempty"`
}

// Part identifies the component of a machine that a fault affects or a [Recovery] repairs.
type Part string

const (
	PartPower Part = "power" // a Recovery reboots or resumes the machine, and ends any CPU slowdown
	PartDisk  Part = "disk"
	PartClock Part = "clock" // a Recovery does not undo clock jumps or accumulated drift
	PartLinks Part = "links"
)

// Kind implements Fault.
func (Recovery) Kind() string { return "recovery" }

func (f Recovery) traits() Traits { return Traits{Repairs: f.Of, Peers: f.To} }

// Label implements Fault.
func (f Recovery) Label() string {
	switch {
	case f.Of == PartPower:
		return fmt.Sprintf("recovery of %s", f.Target)
	case f.To != "":
		return fmt.Sprintf("%s→%s healed", f.Target, f.To)
	}
	return fmt.Sprintf("%s repaired on %s", f.Of, f.Target)
}

func (f Recovery) String() string {
	switch {
	case f.To != "":
		return fmt.Sprintf("links from %s to %s restored, %v", f.Target.phrase(), f.To.phrase(), f.Instant)
	case f.Of == PartLinks:
		return fmt.Sprintf("%s restored, %v", f.Target.links(), f.Instant)
	case f.Of == PartPower:
		return fmt.Sprintf("recovery of %s, %v", f.Target.phrase(), f.Instant)
	}
	return fmt.Sprintf("%s repaired on %s, %v", f.Of, f.Target.phrase(), f.Instant)
}

func (f Recovery) validate() error {
	err := allValid(f.Instant.validate(), f.Target.validate("target"), f.To.validateOptional("to"))
	switch {
	case err != nil:
	case !slices.Contains([]Part{PartPower, PartDisk, PartClock, PartLinks}, f.Of):
		err = names.Errorf("of", "%q is not one of %q, %q, %q, %q", string(f.Of), PartPower, PartDisk, PartClock, PartLinks)
	case f.Of != PartLinks && f.To != "":
		err = names.Errorf("to", "valid only for a recovery of %q", PartLinks)
	}
	return err
}

func (f Recovery) begin(w *World, s *stream) effect {
	targets, to := w.resolve(f.Target, s), w.resolveAny(f.To, s)
	for _, m := range w.reached() {
		c := &m.condition
		impaired := c.down || c.paused || c.slow != nil
		if f.Of == PartPower && targets.has(m) && impaired {
			w.beginning.hit(m)
		}
	}
	for _, a := range w.active {
		if f.Of == PartLinks {
			a.effect.link = except(a.effect.link, func(from, peer *machine) bool {
				outgoing := targets.has(from) && to(peer)
				incoming := f.To == "" && targets.has(peer) // without To, links recover in both directions
				return outgoing || incoming
			})
		} else {
			a.effect.machine = f.Of.except(a.effect.machine, targets)
		}
	}
	w.refresh()
	return effect{}
}

// except wraps a link effect so that it skips the links for which spared returns true.
func except(
	change func(from, to *machine, c *linkCondition),
	spared func(from, to *machine) bool,
) func(from, to *machine, c *linkCondition) {
	if change == nil {
		return nil
	}
	return func(from, to *machine, c *linkCondition) {
		if !spared(from, to) {
			change(from, to, c)
		}
	}
}

// except wraps a machine effect so that it leaves component p of the spared machines unchanged.
func (p Part) except(change func(m *machine, c *machineCondition), spared machineSet) func(m *machine, c *machineCondition) {
	if change == nil {
		return nil
	}
	return func(m *machine, c *machineCondition) {
		before := *c
		change(m, c)
		if !spared.has(m) {
			return
		}
		switch p {
		case PartPower:
			c.down = before.down
			c.paused = before.paused
			c.slow = before.slow
			c.disk.wiped = before.disk.wiped
		case PartDisk:
			wiped := c.disk.wiped
			c.disk = before.disk
			c.disk.wiped = wiped
		case PartClock:
			c.clock = before.clock
		}
	}
}
