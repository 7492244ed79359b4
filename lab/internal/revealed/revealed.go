// Package revealed checks protocol-independent invariants, using only the state that servers expose
// through standard interfaces.
package revealed

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/text/blame"
	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/replicas"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Invariant names, which are documented in package lab.
const (
	ReplicasAgree    = "Replicas Agree"
	OneLeaderPerTerm = "One Leader per Term"
	DamageHasACause  = "Damage Has a Cause"
)

// Checker checks protocol-independent invariants, using only the state that servers expose. It does
// not stop the run at a violation, because an incorrect response to a client later on would be
// better evidence.
type Checker struct {
	replicas.Tracker
	// Ignores, if non-nil, is called for each violation, and reports whether to disregard it.
	Ignores func(*node.Violation) bool

	world     faulty
	mayForget bool                  // servers may lose data even without a disk fault
	reads     map[string]bool       // read-only commands
	next      map[uint64]step       // next command, keyed by the hash of the preceding history
	saved     map[uint64][]position // possible positions of each snapshot, keyed by its content hash
	leaders   map[uint64]node.ID
	differs   *[2]step // conflicting steps, reported when the current handler call ends
	describe  func(command []byte) string
	newest    leadership // most recently observed leader
	Broken    *node.Violation
	At        time.Duration // time of the violation
	On        node.ID       // server whose handler call revealed the violation
	Subject   blame.Subject
}

type leadership struct {
	Leader node.ID
	Term   uint64
}

// step records a command that a replica applied.
type step struct {
	position
	command string
	result  string
	at      time.Duration       // of the first application
	by      []*replicas.Replica // replicas that applied the command, until it is durable on one of them
}

// isDurable reports whether some server has completed its pending syncs since it applied the step.
func (s step) isDurable() bool {
	return slices.ContainsFunc(s.by, func(r *replicas.Replica) bool { return r.Durable >= s.writes })
}

// isLost reports whether every server that applied the step stopped before the step was durable.
// It returns true for the zero step.
func (s step) isLost() bool {
	return !s.isDurable() && !slices.ContainsFunc(s.by, func(r *replicas.Replica) bool { return !r.Stopped })
}

// position identifies a point in a replica's command history.
type position struct {
	history uint64 // hash of all commands and results so far
	writes  int    // number of writes applied
}

func (p position) after(command, result []byte) position {
	return position{rsm.HashBytes(rsm.HashBytes(p.history, command), result), p.writes + 1}
}

// faulty is the subset of sim.World that a Checker needs.
type faulty interface {
	Now() time.Duration
	DiskDamaged(id node.ID) bool
}

// New returns a checker for w. The reads map contains the read-only commands, which are ignored
// when replicas are compared. If mayForget is true, servers may lose data even without a disk
// fault.
func New(w faulty, reads map[string]bool, mayForget bool) *Checker {
	return &Checker{
		world: w, reads: reads, mayForget: mayForget,
		next: make(map[uint64]step), saved: make(map[uint64][]position), leaders: make(map[uint64]node.ID),
	}
}

func (c *Checker) violate(on node.ID, invariant, format string, details ...any) {
	if c.Broken != nil {
		return
	}
	detail := fmt.Sprintf(format, details...)
	if now := c.world.Now(); now > 0 {
		detail = fmt.Sprintf("%s (at %v)", detail, now.Round(time.Microsecond))
	}
	v := &node.Violation{Invariant: invariant, Detail: detail}
	if c.Ignores == nil || !c.Ignores(v) {
		c.Broken, c.At = v, c.world.Now()
		c.On, c.Subject = on, blame.Of(details...)
	}
}

// AfterCall checks a server's invariants. It must be called after every call to the server's
// handler.
func (c *Checker) AfterCall(id node.ID, h node.Handler) {
	c.Update(id)
	if c.differs != nil {
		isFirst := c.Broken == nil
		first, second := c.differs[0], c.differs[1]
		subject := blame.Servers(first.by[0].Server, second.by[0].Server)
		subject.Commands = []string{first.command, second.command}
		subject.Since = first.at
		c.violate(id, ReplicasAgree, "%s", blame.Argument{Value: c.explain(first, second), Subject: subject})
		if _, hasLeader := h.(node.Leader); isFirst && c.Broken != nil && !hasLeader {
			c.Broken.Detail += "\nIf this protocol does not guarantee a total order, set NoLeader in its Guarantees."
		}
		c.differs = nil
	}
	if l, ok := h.(node.Leader); ok {
		if term, leads := l.Leads(); leads && (c.newest.Term != term || c.newest.Leader != id) {
			c.newest = leadership{Leader: id, Term: term}
			c.checkTerm(id, h)
		}
	}
	if d, ok := h.(node.DamageReporter); ok && !c.mayForget && d.Damaged() && !c.world.DiskDamaged(id) {
		c.violate(id, DamageHasACause, "%s reports lost or corrupt data on its disk, but no fault has corrupted that disk", blame.Server(id))
	}
}

// maxQuoted limits the characters of a command or result that a violation quotes.
const maxQuoted = 80

// explain describes two conflicting steps that follow the same history.
func (c *Checker) explain(first, second step) string {
	one, other := sim.Name(first.by[0].Server), sim.Name(second.by[0].Server)
	if one == other {
		other += ", after a restart,"
	}
	applied := fmt.Sprintf("%s applied %s as write number %d", one, c.describe([]byte(first.command)), first.writes)
	if first.command == second.command {
		got, want := names.Contrast(second.result, first.result, maxQuoted), names.Contrast(first.result, second.result, maxQuoted)
		return fmt.Sprintf("%s, but %s got a different result for the same command: %q instead of %q", applied, other, got, want)
	}
	return fmt.Sprintf("%s, but %s applied %s", applied, other, c.describe([]byte(second.command)))
}

// describerOf returns a function that formats a command for display, using m's DescribeCommand
// method if it has one.
func describerOf(m rsm.StateMachine) func([]byte) string {
	describer, _ := m.(rsm.CommandDescriber)
	return func(command []byte) string {
		text := string(command)
		if describer != nil {
			text = cmp.Or(describer.DescribeCommand(command), text)
		}
		return names.Quote(text, maxQuoted)
	}
}

// checkTerm checks that no other server has been leader in the same term. It uses Status.Term,
// which must be unique to a leader, whereas Leads may return a round that multiple servers share.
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
		c.violate(id, OneLeaderPerTerm, "%s and %s were both leader in term %d", blame.Server(other), blame.Server(id), term)
	}
	c.leaders[term] = id
}

// Follow wraps a replica's state machine so that every command it applies is checked. It returns
// nil if inner is nil.
func (c *Checker) Follow(inner rsm.StateMachine) rsm.StateMachine {
	if inner == nil {
		return nil
	}
	m := &trackedMachine{StateMachine: inner, checker: c, replica: c.Add()}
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

// trackedMachine wraps a state machine and checks the commands that it applies.
type trackedMachine struct {
	rsm.StateMachine
	checker *Checker
	replica *replicas.Replica
	position
	// candidates replaces position after the machine restores a state that occurred more than once.
	candidates []position
}

// unknown is the history hash of a state machine that was restored from a snapshot whose history
// was never observed. Such a state machine's later commands are not compared.
const unknown = 1

// Apply implements rsm.StateMachine.
func (m *trackedMachine) Apply(command []byte) []byte {
	result := m.StateMachine.Apply(command)
	if m.candidates != nil {
		m.narrowCandidates(command, result)
		return result
	}
	if m.checker.skips(m.position, command) {
		return result
	}
	reached := m.after(command, result)
	switch other := m.checker.next[m.history]; {
	case other.isDurable() && other.history == reached.history:
	case other.history == reached.history:
		other.by = append(other.by, m.replica)
		m.checker.next[m.history] = other
	case other.isLost():
		m.checker.next[m.history] = step{reached, string(command), string(result), m.checker.world.Now(), []*replicas.Replica{m.replica}}
	default:
		m.recordConflict(other, command, result)
	}
	m.position = reached
	m.replica.Applied = max(m.replica.Applied, reached.writes)
	return result
}

// recordConflict records that the machine's latest command or result differs from another replica's step.
func (m *trackedMachine) recordConflict(other step, command, result []byte) {
	if m.checker.differs == nil {
		m.checker.differs = &[2]step{other, {command: string(command), result: string(result), by: []*replicas.Replica{m.replica}}}
		m.checker.describe = describerOf(m.StateMachine)
	}
}

// narrowCandidates advances the candidate positions that agree with the machine's latest command and
// result. The true position is among the candidates, so the replicas have diverged if none agrees.
func (m *trackedMachine) narrowCandidates(command, result []byte) {
	var remaining []position
	var conflict *step
	for _, p := range m.candidates {
		switch other, reached := m.checker.next[p.history], p.after(command, result); {
		case m.checker.skips(p, command):
			remaining = append(remaining, p)
		case other.history == reached.history, other.isLost():
			remaining = append(remaining, reached)
		case other.command == string(command):
			conflict = &other
		}
	}
	if remaining == nil && conflict != nil {
		m.recordConflict(*conflict, command, result)
	}
	m.candidates = remaining
}

// skips reports whether the comparison ignores a command that is applied at position p. A client may
// send the same command first as a write and later as a read, so a replica that catches up follows
// the earlier classification.
func (c *Checker) skips(p position, command []byte) bool {
	if p.history == unknown {
		return true
	}
	if !c.reads[string(command)] {
		return false
	}
	recorded := c.next[p.history]
	return recorded.command != string(command) || recorded.isLost()
}

// Snapshot implements rsm.StateMachine.
func (m *trackedMachine) Snapshot() []byte {
	content := m.StateMachine.Snapshot()
	m.save(content)
	return content
}

func (m *trackedMachine) save(content []byte) {
	hash := rsm.HashBytes(0, content)
	positions := m.candidates
	if positions == nil {
		positions = []position{m.position}
	}
	for _, p := range positions {
		if saved := m.checker.saved[hash]; len(saved) <= maxCandidates && !slices.Contains(saved, p) {
			m.checker.saved[hash] = append(saved, p)
		}
	}
}

// maxCandidates limits the cost of comparing a replica whose state has occurred many times.
const maxCandidates = 100

// Restore implements rsm.StateMachine.
func (m *trackedMachine) Restore(snapshot []byte) error {
	if err := m.StateMachine.Restore(snapshot); err != nil {
		return err
	}
	m.position, m.candidates = position{history: unknown}, nil
	switch saved := m.checker.saved[rsm.HashBytes(0, snapshot)]; {
	case len(saved) == 1:
		m.position = saved[0]
	case len(saved) <= maxCandidates:
		m.candidates = saved
	}
	return nil
}

// piecewiseMachine is a trackedMachine that implements rsm.Piecewise.
type piecewiseMachine struct{ *trackedMachine }

// SnapshotPieces implements rsm.Piecewise.
func (m piecewiseMachine) SnapshotPieces() [][]byte {
	pieces := m.StateMachine.(rsm.Piecewise).SnapshotPieces()
	m.save(rsm.Pieces(pieces).Whole())
	return pieces
}
