package lab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"quorumlab/internal/queue/channel"
	"quorumlab/internal/raftrules"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
)

// RaftRules checks any Raft against the rules of the paper, after every step. Set it as the Invariants of a
// [Protocol] or a [Scenario]. It replaces no other check.
//
// The rules are the five properties of Figure 3, and these: a committed entry is on a majority and never changes,
// no server can win an election without it, a term that a server has sent never goes back, and a server has one
// vote in each term. Other protocols, such as Paxos, break them.
//
// The server needs the methods Status and LogEntry, see [node.Status]. Its messages tell their term in a field Term.
// The request for a vote has Candidacy in its [node.Content], and the answer is a [node.Voter]. A pre-vote and its
// answer have PreVote in their Content. If the servers tell too little for a rule, the run gets no verdict, and
// its error says what to add.
//
// The two rules that count servers are left out if the [Guarantees] have ChangesMembers or RepairsDisks.
// With NoDisk or MayForget, so are those about terms and votes.
func RaftRules() Invariants { return &raftRules{rules: raftrules.All} }

// raftRules connects a checker to the servers of a run.
type raftRules struct {
	rules   raftrules.Rules
	checker *raftrules.Checker // nil until watch
	exited  []bool             // by server, from S1 on
}

// newInvariants returns a checker for one run of a protocol that has Invariants.
func (p Protocol) newInvariants() Invariants {
	checker := p.Invariants()
	g := p.Promises()
	for _, r := range raftRulesIn(checker) {
		if g.ChangesMembers || g.RepairsDisks || p.TakesWriteQuorum {
			r.rules &^= raftrules.Majorities
		}
		if g.NoDisk || g.MayForget {
			r.rules &^= raftrules.Majorities | raftrules.Promises
		}
	}
	return checker
}

// raftRulesIn returns the parts of a checker that are RaftRules.
func raftRulesIn(checker Invariants) (found []*raftRules) {
	switch checker := checker.(type) {
	case *raftRules:
		return []*raftRules{checker}
	case singleInvariant:
		return raftRulesIn(checker.all)
	case allInvariants:
		for _, part := range checker {
			found = append(found, raftRulesIn(part)...)
		}
	}
	return found
}

// isOnlyRaftRules reports whether a checker has no part that the user has written.
func isOnlyRaftRules(checker Invariants) bool {
	if all, ok := checker.(allInvariants); ok {
		return len(raftRulesIn(all)) == len(all)
	}
	_, ok := checker.(*raftRules)
	return ok
}

// withRaftRules returns servers whose messages the RaftRules in a checker see. The members are the first of the servers.
func withRaftRules(checker Invariants, server node.Factory, members, servers int, w Workload) node.Factory {
	for _, r := range raftRulesIn(checker) {
		r.checker = raftrules.New(raftrules.Config{Rules: r.rules, Members: members, SeesMessages: true, Describe: entryDescriber(w)})
		r.exited = make([]bool, servers)
		server = r.watch(server)
	}
	return server
}

// entryDescriber returns a function that says what an entry does, in the words of the state machine if it has any.
func entryDescriber(w Workload) func(node.LogEntry) string {
	return func(e node.LogEntry) string {
		if e.Command != "" && w.Machine != nil {
			if describer := logDescriber(w.Machine()); describer != nil {
				return describer.DescribeCommand([]byte(e.Command))
			}
		}
		return cmp.Or(e.Name, e.Text)
	}
}

// logDescriber returns what describes the commands in the log of a state machine, or nil.
func logDescriber(m rsm.StateMachine) rsm.CommandDescriber {
	describer, _ := m.(rsm.CommandDescriber)
	if queue, ok := m.(channel.Queue); ok && describer != nil {
		return channel.Describer{Queue: queue}
	}
	return describer
}

func (r *raftRules) watch(server node.Factory) node.Factory {
	return func(env node.Env) node.Handler {
		id := env.ID()
		r.exited[id-1] = false
		r.checker.Starting(id)
		sent := func(to node.ID, m node.Message) {
			if int(to) > len(r.exited) {
				to = 0 // a client
			}
			if !r.exited[id-1] {
				r.checker.Sent(id, to, m)
			}
		}
		return server(&watchedEnv{Env: env, sent: sent, exits: func() { r.exited[id-1] = true }})
	}
}

// watchedEnv tells what a server does. It has functions instead of the checker, because an exploration would
// take the checker for a part of the server's state.
type watchedEnv struct {
	node.Env
	sent  func(to node.ID, m node.Message)
	exits func()
}

func (e *watchedEnv) Send(to node.ID, m node.Message) {
	e.Env.Send(to, m)
	e.sent(to, m)
}

func (e *watchedEnv) Exit(reason error) {
	e.exits()
	e.Env.Exit(reason)
}

// Check implements Invariants.
func (r *raftRules) Check(id node.ID, server node.Handler) error {
	switch {
	case r.checker == nil:
		return uncheckedRules{errors.New("they are inside another checker. Set them as the Invariants of the Protocol, and yours as those of the Scenario")}
	case r.exited[id-1]:
		return explainViolations(r.checker.Exited(id))
	}
	return explainViolations(r.checker.Check(id, server))
}

// CheckAll implements Invariants.
func (r *raftRules) CheckAll() error {
	if r.checker == nil {
		return nil
	}
	return explainViolations(r.checker.CheckAll())
}

// Invariants implements node.InvariantLister.
func (r *raftRules) Invariants() []node.Invariant { return r.rules.List() }

// brokenRules are the violations of one step. People read the first, and [Scenario.Only] may ask for another.
type brokenRules []error

func (b brokenRules) Error() string   { return b[0].Error() }
func (b brokenRules) Unwrap() []error { return b }

func explainViolations(violations []raftrules.Violation) error {
	if len(violations) == 0 {
		return nil
	}
	var all brokenRules
	for _, v := range violations {
		all = append(all, v.Explained())
	}
	return all
}

// breaksRaftRules reports whether a run has failed at one of the RaftRules.
func (r *Result) breaksRaftRules() bool {
	if r.Protocol.Invariants == nil || r.Failure.Judge != Inside {
		return false
	}
	return slices.ContainsFunc(raftRulesIn(r.Protocol.Invariants()), func(rules *raftRules) bool {
		return slices.Contains(namesOf(rules), r.Failure.Invariant)
	})
}

// uncheckedRules says why RaftRules could not check a run. Other seeds would have the same reason.
type uncheckedRules struct{ reason error }

func (u uncheckedRules) Error() string {
	return fmt.Sprintf("no verdict: RaftRules could not be checked, because %v", u.reason)
}

// requireRaftRules takes the verdict from a run whose servers have told too little for the RaftRules in its checker.
// The failure is the one that has ended the run, or nil.
func (r *Result) requireRaftRules(checker Invariants, failure error) {
	unchecked, hidden := errors.AsType[uncheckedRules](failure)
	if hidden {
		r.Violation, r.Failure = "", Class{}
		r.Verdict, r.Err = linearizability.VerdictUnknown, unchecked
	}
	if r.Violation != "" || r.Err != nil {
		return
	}
	for _, rules := range raftRulesIn(checker) {
		if err := rules.checker.Missing(r.countOperations().WritesConfirmed > 0); err != nil {
			r.Verdict, r.Err = linearizability.VerdictUnknown, uncheckedRules{err}
		}
	}
}
