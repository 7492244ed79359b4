package lab

import (
	"errors"
	"slices"
	"strings"

	"quorumlab/lab/internal/replicas"
	"quorumlab/lab/internal/revealed"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// Invariants that are checked for any protocol.
const (
	// ReplicasAgree: after the same writes, replicas apply the same next write and give the same
	// answer. Reads don't count, because a leader may answer them alone. Protocols without a
	// leader are not checked: their servers may apply independent commands in different orders.
	ReplicasAgree = revealed.ReplicasAgree
	// OneLeaderPerTerm: a term has at most one leader, see node.Status.
	OneLeaderPerTerm = revealed.OneLeaderPerTerm
	// DamageHasACause: a server finds damage only on a disk that a fault has damaged.
	DamageHasACause = revealed.DamageHasACause
	// NoPanic: the program of a server never panics. Without other invariants, the server then
	// restarts and the run goes on.
	NoPanic = "No Panic"
)

// Invariants of a Workload with a Reference.
const (
	// StateEquality: replicas have the same state after the same number of commands.
	StateEquality = replicas.StateEquality
	// RightAnswer: commands get the right answers.
	RightAnswer = replicas.RightAnswer
)

// setUpInvariants sets up the invariants of a run, and returns the constructor of the replicated
// state machines. Some invariants watch those machines.
func (s *simulation) setUpInvariants(protocol Protocol, machine func() rsm.StateMachine) func() rsm.StateMachine {
	p := s.plan
	if inner := machine; s.revealed != nil && p.followsReplicas(protocol) {
		machine = func() rsm.StateMachine { return s.revealed.Follow(inner()) }
	}
	if p.outsideOnly {
		return machine
	}
	var all allInvariants
	if protocol.Invariants != nil {
		all = append(all, protocol.newInvariants())
	}
	if w := p.Workload; w.Reference != nil && !protocol.Promises().MayForget {
		r := replicas.New(w.Reference(), w.HashEvery)
		all = append(all, r)
		inner := machine
		machine = func() rsm.StateMachine { return r.Wrap(inner()) }
	}
	switch len(all) {
	case 0:
		return machine
	case 1:
		s.invariants = all[0]
	default:
		s.invariants = all
	}
	if p.only != "" {
		s.invariants = singleInvariant{s.invariants, p.only}
	}
	return machine
}

// followsReplicas reports whether runs check ReplicasAgree.
func (p *plan) followsReplicas(protocol Protocol) bool {
	return p.needsReplicasCompared(protocol) && p.whyNotCompared(protocol) == ""
}

// needsReplicasCompared reports whether replicas must agree, and no stricter invariant of ours checks that.
// Only machines of the usual clients are wrapped: others may have methods beyond rsm.StateMachine, which
// a wrapper would hide.
func (p *plan) needsReplicasCompared(protocol Protocol) bool {
	g := protocol.Promises()
	if g.NoLeader || g.MayForget || p.Workload.Driver != nil || protocol.Programs != nil {
		return false
	}
	if p.Servers+p.Spares == 1 { // it may apply a command before its disk holds it, as long as the answer waits
		return false
	}
	return p.outsideOnly || protocol.Invariants == nil || !comparesLogs(protocol.Invariants())
}

// comparesLogs reports whether a checker is that of our Raft or Paxos, or contains one of them.
func comparesLogs(checker Invariants) bool {
	switch checker := checker.(type) {
	case typed[*raft.Server], typed[*paxos.Server]:
		return true
	case allInvariants:
		return slices.ContainsFunc(checker, comparesLogs)
	}
	return false
}

// whyNotCompared says why the state machines can't be watched, or nothing.
func (p *plan) whyNotCompared(protocol Protocol) string {
	switch {
	case protocol.fixed || p.Workload.Machine == nil:
		return "Replicas were not compared, because Server makes its own state machine. Use a Protocol, whose Server gets one."
	case protocol.Invariants != nil && !p.outsideOnly && !p.mayWrapMachine && !isOnlyRaftRules(protocol.Invariants()):
		return "Replicas were not compared, because your Invariants may need the Workload's Machine as it is. Run a test with OutsideOnly too."
	}
	return ""
}

// allInvariants checks several sets of invariants.
type allInvariants []Invariants

// Check implements Invariants.
func (all allInvariants) Check(id node.ID, server node.Handler) error {
	for _, i := range all {
		if err := i.Check(id, server); err != nil {
			return err
		}
	}
	return nil
}

// CheckAll implements Invariants.
func (all allInvariants) CheckAll() error {
	for _, i := range all {
		if err := i.CheckAll(); err != nil {
			return err
		}
	}
	return nil
}

// Invariants implements node.InvariantLister.
func (all allInvariants) Invariants() (listed []node.Invariant) {
	for _, i := range all {
		if lister, ok := i.(node.InvariantLister); ok {
			listed = append(listed, lister.Invariants()...)
		}
	}
	return listed
}

// CheckedInvariants lists what the run was checked for: the protocol's own invariants, and those that
// every protocol has.
func (r *Result) CheckedInvariants() []node.Invariant {
	s, p := r.planned(), r.Protocol
	var all []node.Invariant
	if s.outsideOnly {
		return append([]node.Invariant{{Name: NoPanic, Text: "The program of a server never panics."}}, s.historyInvariants()...)
	}
	if p.Invariants != nil {
		if lister, ok := p.newInvariants().(node.InvariantLister); ok {
			all = lister.Invariants()
		}
	}
	g := p.Promises()
	for _, i := range []struct {
		checked    bool
		name, text string
	}{
		{r.hasTerms, OneLeaderPerTerm, "A term has at most one leader, as the servers report it."},
		{s.followsReplicas(p), ReplicasAgree, "After the same commands, all servers apply the same next command and give the same answer."},
		{s.Workload.Reference != nil && !g.MayForget, StateEquality, "After the same number of commands, all servers have the same state."},
		{s.Workload.Reference != nil && !g.MayForget, RightAnswer, "Each command gets the right answer."},
		{g.RepairsDisks && !g.MayForget, DamageHasACause, "A server finds damage only on a disk that a fault has damaged."},
	} {
		if i.checked {
			all = append(all, node.Invariant{Name: i.name, Text: i.text})
		}
	}
	if s.Workload.Driver != nil { // the service is what the run is about
		return append(s.historyInvariants(), all...)
	}
	return append(all, s.historyInvariants()...)
}

// historyInvariants lists what is checked of what clients see.
func (p *plan) historyInvariants() []node.Invariant {
	safety := []node.Invariant{{Name: "Linearizability", Text: "Clients see the operations as if each happened at one moment between its call and its answer."}}
	liveness := node.Invariant{Name: "Liveness", Text: "Once the faults are over, every operation is answered."}
	if p.Workload.Driver != nil {
		safety, liveness = slices.Clone(p.Workload.Promises), node.Invariant{Name: undrained, Text: "Once the faults are over, the clients finish their work."}
	}
	if p.SafetyOnly {
		return safety
	}
	return append(safety, liveness)
}

// hasTerms reports whether the servers report terms and leaders, so that OneLeaderPerTerm is checked.
func (s *simulation) hasTerms() bool {
	for i := range s.plan.Servers {
		h := s.world.Handler(node.ID(i + 1))
		_, leads := h.(node.Leader)
		if _, reports := h.(node.StatusReporter); leads && reports {
			return true
		}
	}
	return false
}

// Only returns the scenario with a single invariant. A stricter invariant would otherwise end the
// run before this one breaks. A panic of the protocol still ends the run.
func (s Scenario) Only(invariant string) Scenario {
	s.only = invariant
	return s
}

// singleInvariant checks a single invariant.
type singleInvariant struct {
	all       Invariants
	invariant string
}

// Check implements Invariants.
func (s singleInvariant) Check(id node.ID, server node.Handler) error {
	return s.among(s.all.Check(id, server))
}

// CheckAll implements Invariants.
func (s singleInvariant) CheckAll() error { return s.among(s.all.CheckAll()) }

// joinedErrors is the result of errors.Join.
type joinedErrors interface{ Unwrap() []error }

// among finds the invariant's violation in an error, which may join several.
func (s singleInvariant) among(err error) error {
	if several, ok := err.(joinedErrors); ok {
		for _, e := range several.Unwrap() {
			if found := s.among(e); found != nil {
				return found
			}
		}
		return nil
	}
	if v, ok := errors.AsType[*node.Violation](err); ok && !strings.EqualFold(v.Invariant, s.invariant) {
		return nil
	}
	return err
}

// OutsideOnly returns the scenario without invariants. A run then goes on until clients see what
// is wrong, or service doesn't resume.
func (s Scenario) OutsideOnly() Scenario {
	s.outsideOnly = true
	return s
}
