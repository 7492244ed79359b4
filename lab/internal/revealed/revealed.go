// Package revealed checks any protocol by what its servers show of themselves.
package revealed

import (
	"cmp"
	"fmt"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// The names of the invariants. Package lab explains them.
const (
	ReplicasAgree    = "Replicas Agree"
	OneLeaderPerTerm = "One Leader per Term"
	DamageHasACause  = "Damage Has a Cause"
)

// Checker checks any protocol by what its servers show of themselves. It doesn't end the run,
// because a wrong answer to a client would be better evidence.
type Checker struct {
	world     faulty
	mayForget bool                // losing data needs no cause
	reads     map[string]bool     // commands that change nothing
	next      map[uint64]step     // by the history of commands before it
	saved     map[uint64]position // that of a snapshot, by its content
	leaders   map[uint64]node.ID
	booted    []*replica // since the last call of a server
	differs   *[2]step   // until the end of the call in which they have
	describe  func(command []byte) string
	Newest    leadership // seen last
	Broken    *node.Violation
	At        time.Duration // when it broke
}

type leadership struct {
	Leader node.ID
	Term   uint64
}

// step is a command that a replica has applied.
type step struct {
	position
	command string
	by      *replica
}

// position is how far a replica has come.
type position struct {
	history uint64 // all commands and answers so far, hashed
	writes  int    // their number
}

// replica is a state machine from one start of its server on.
type replica struct{ server node.ID }

// faulty is what a Checker asks a world.
type faulty interface {
	Now() time.Duration
	DiskDamaged(id node.ID) bool
}

// New returns a checker. The reads are the commands that change nothing.
func New(w faulty, reads map[string]bool, mayForget bool) *Checker {
	return &Checker{
		world: w, reads: reads, mayForget: mayForget,
		next: make(map[uint64]step), saved: make(map[uint64]position), leaders: make(map[uint64]node.ID),
	}
}

func (c *Checker) violate(invariant, format string, details ...any) {
	if c.Broken != nil {
		return
	}
	detail := fmt.Sprintf(format, details...)
	if now := c.world.Now(); now > 0 {
		detail = fmt.Sprintf("%s (at %v)", detail, now.Round(time.Microsecond))
	}
	c.Broken, c.At = &node.Violation{Invariant: invariant, Detail: detail}, c.world.Now()
}

// AfterCall checks a server whose handler has just been called.
func (c *Checker) AfterCall(id node.ID, h node.Handler) {
	for _, b := range c.booted { // a state machine doesn't know its server
		b.server = id
	}
	c.booted = nil
	if c.differs != nil {
		isFirst := c.Broken == nil
		c.violate(ReplicasAgree, "%s", c.explain(c.differs[0], c.differs[1]))
		if _, hasLeader := h.(node.Leader); isFirst && !hasLeader {
			c.Broken.Detail += "\nIf this protocol promises no common order, set NoLeader in its Guarantees."
		}
		c.differs = nil
	}
	if l, ok := h.(node.Leader); ok {
		if term, leads := l.Leads(); leads && (c.Newest.Term != term || c.Newest.Leader != id) {
			c.Newest = leadership{Leader: id, Term: term}
			c.checkTerm(id, h)
		}
	}
	if d, ok := h.(node.DamageReporter); ok && !c.mayForget && d.Damaged() && !c.world.DiskDamaged(id) {
		c.violate(DamageHasACause, "%s has lost what its disk held, and no fault has damaged that disk", sim.Name(id))
	}
}

// explain describes two steps that follow the same writes.
func (c *Checker) explain(first, second step) string {
	one, other := sim.Name(first.by.server), sim.Name(second.by.server)
	if one == other {
		other += ", after a restart,"
	}
	applied := fmt.Sprintf("%s has applied %s as write number %d", one, c.describe([]byte(first.command)), first.writes)
	if first.command == second.command {
		return fmt.Sprintf("%s, and %s got a different result for it", applied, other)
	}
	return fmt.Sprintf("%s, but %s has applied %s", applied, other, c.describe([]byte(second.command)))
}

// describerOf returns a function that says what a command does, in the words of a state machine if it has any.
func describerOf(m rsm.StateMachine) func([]byte) string {
	describer, _ := m.(rsm.CommandDescriber)
	return func(command []byte) string {
		text := string(command)
		if describer != nil {
			text = cmp.Or(describer.DescribeCommand(command), text)
		}
		return fmt.Sprintf("%.80q", text)
	}
}

// checkTerm checks that a leader is the only one in its term. Leads may return a round that
// several servers share; the Term of node.Status may not.
func (c *Checker) checkTerm(id node.ID, h node.Handler) {
	s, reports := h.(node.StatusReporter)
	if !reports {
		return
	}
	term := s.Status().Term
	if term == 0 {
		return
	}
	if other := cmp.Or(c.leaders[term], id); other != id {
		c.violate(OneLeaderPerTerm, "%s and %s both lead in term %d", sim.Name(other), sim.Name(id), term)
	}
	c.leaders[term] = id
}

// Follow returns the state machine of a replica with a check of every command.
func (c *Checker) Follow(inner rsm.StateMachine) rsm.StateMachine {
	if inner == nil {
		return nil
	}
	m := &trackedMachine{StateMachine: inner, checker: c, replica: new(replica)}
	c.booted = append(c.booted, m.replica)
	_, inPieces := inner.(rsm.Piecewise)
	stamper, stamps := inner.(rsm.Stamper)
	switch {
	case inPieces && stamps:
		return struct {
			piecewiseMachine
			rsm.Stamper
		}{piecewiseMachine{m}, stamper}
	case inPieces:
		return piecewiseMachine{m}
	case stamps:
		return struct {
			*trackedMachine
			rsm.Stamper
		}{m, stamper}
	}
	return m
}

// trackedMachine is a state machine whose commands are checked.
type trackedMachine struct {
	rsm.StateMachine
	checker *Checker
	replica *replica
	position
}

// unknown is the history of a machine that was restored from a snapshot which several
// histories lead to. Its later commands are not compared.
const unknown = 1

// Apply implements rsm.StateMachine.
func (m *trackedMachine) Apply(command []byte) []byte {
	result := m.StateMachine.Apply(command)
	if m.history == unknown || m.checker.reads[string(command)] {
		return result
	}
	reached := position{rsm.HashBytes(rsm.HashBytes(m.history, command), result), m.writes + 1}
	switch other, known := m.checker.next[m.history]; {
	case !known:
		m.checker.next[m.history] = step{reached, string(command), m.replica}
	case other.history != reached.history && m.checker.differs == nil:
		m.checker.differs = &[2]step{other, {reached, string(command), m.replica}}
		m.checker.describe = describerOf(m.StateMachine)
	}
	m.position = reached
	return result
}

// Snapshot implements rsm.StateMachine.
func (m *trackedMachine) Snapshot() []byte {
	content := m.StateMachine.Snapshot()
	m.save(content)
	return content
}

func (m *trackedMachine) save(content []byte) {
	hash := rsm.HashBytes(0, content)
	if before, known := m.checker.saved[hash]; known && before != m.position {
		m.checker.saved[hash] = position{history: unknown}
		return
	}
	m.checker.saved[hash] = m.position
}

// Restore implements rsm.StateMachine.
func (m *trackedMachine) Restore(snapshot []byte) error {
	err := m.StateMachine.Restore(snapshot)
	if err == nil {
		m.position = cmp.Or(m.checker.saved[rsm.HashBytes(0, snapshot)], position{history: unknown})
	}
	return err
}

// piecewiseMachine is a followed state machine that gives its snapshots in pieces.
type piecewiseMachine struct{ *trackedMachine }

// SnapshotPieces implements rsm.Piecewise.
func (m piecewiseMachine) SnapshotPieces() [][]byte {
	pieces := m.StateMachine.(rsm.Piecewise).SnapshotPieces()
	m.save(rsm.Pieces(pieces).Whole())
	return pieces
}
