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

// RaftRules returns a checker that verifies the rules of the Raft paper after every step of any
// Raft implementation. To use it, assign RaftRules to the Invariants field of a [Protocol] or
// [Scenario]. All other checks still run.
//
// It checks the five properties in Figure 3 of the paper, and these additional rules:
//   - A committed entry is stored on a majority of servers and never changes.
//   - A server that is missing a committed entry cannot win an election.
//   - A server's term never drops below a term that it has sent in a message.
//   - A server casts at most one vote per term.
//
// Other protocols, such as Paxos, do not follow these rules.
//
// The server must implement the Status and LogEntry methods (see [node.Status]), and its messages
// must carry their term in a field named Term. A vote request must set Candidacy in its
// [node.Content], and the response must implement [node.Voter]. Pre-vote requests and responses
// must set PreVote in their Content. If the servers expose too little information to check a rule,
// the run has no verdict, and its error explains what is missing.
//
// The two rules that depend on a majority are skipped if the [Guarantees] include ChangesMembers or
// RepairsDisks. With NoDisk or MayForget, the rules about terms and votes are skipped as well.
func RaftRules() Invariants { return &raftRules{rules: raftrules.All} }

// raftRules adapts a raftrules.Checker to the Invariants interface.
type raftRules struct {
	rules   raftrules.Rules
	checker *raftrules.Checker // nil until withRaftRules is called
	exited  []bool             // indexed by server ID - 1
}

// newInvariants creates the protocol's invariant checker for one run, disabling any Raft rules that
// conflict with the protocol's guarantees. p.Invariants must not be nil.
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

// raftRulesIn returns all the RaftRules checkers nested in checker.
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

// isOnlyRaftRules reports whether checker consists solely of RaftRules, with no user-defined
// invariants.
func isOnlyRaftRules(checker Invariants) bool {
	if all, ok := checker.(allInvariants); ok {
		return len(raftRulesIn(all)) == len(all)
	}
	_, ok := checker.(*raftRules)
	return ok
}

// withRaftRules wraps the server factory so that any RaftRules in checker can observe the messages
// that servers send. The members argument is the size of the initial membership, and servers also
// includes the spares.
func withRaftRules(checker Invariants, server node.Factory, members, servers int, w Workload) node.Factory {
	for _, r := range raftRulesIn(checker) {
		r.checker = raftrules.New(raftrules.Config{Rules: r.rules, Members: members, SeesMessages: true, Describe: entryDescriber(w)})
		r.exited = make([]bool, servers)
		server = r.watch(server)
	}
	return server
}

// entryDescriber returns a function that formats a log entry. It uses the state machine's
// description of the command, if one is available.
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

// logDescriber returns a describer for the commands in m's log, or nil if m cannot describe its
// commands.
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
				to = 0 // the recipient is a client
			}
			if !r.exited[id-1] {
				r.checker.Sent(id, to, m)
			}
		}
		return server(&watchedEnv{Env: env, sent: sent, exits: func() { r.exited[id-1] = true }})
	}
}

// watchedEnv wraps an environment to report when a server sends a message or exits. It stores
// callbacks rather than the checker itself, because the state-space search in Explore would treat
// the checker as part of the server's state.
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
		return uncheckedRules{errors.New("they are wrapped in another checker. " +
			"Assign them to Protocol.Invariants, and your checker to Scenario.Invariants")}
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

// brokenRules contains all the rule violations found in one step. Error reports only the first, but
// [Scenario.Only] may select another through Unwrap.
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

// breaksRaftRules reports whether the run failed because it violated one of the RaftRules.
func (r *Result) breaksRaftRules() bool {
	if r.Protocol.Invariants == nil || r.Failure.Judge != Inside {
		return false
	}
	return slices.ContainsFunc(raftRulesIn(r.Protocol.Invariants()), func(rules *raftRules) bool {
		return slices.Contains(namesOf(rules), r.Failure.Invariant)
	})
}

// uncheckedRules is the error returned when RaftRules cannot check a run. The cause does not depend
// on the seed.
type uncheckedRules struct{ reason error }

func (u uncheckedRules) Error() string {
	return fmt.Sprintf("no verdict: RaftRules could not be checked, because %v", u.reason)
}

// requireRaftRules changes the verdict to unknown if the servers exposed too little information for
// the RaftRules in checker. The failure argument is the error that ended the run, or nil.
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
