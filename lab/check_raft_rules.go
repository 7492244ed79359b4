package lab

import (
	"quorumlab/internal/raftrules"
	"quorumlab/node"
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
// Other protocols do not follow these rules. For Paxos, use [PaxosRules].
//
// The server must implement the Status and LogEntry methods (see [node.Status]), and its messages
// must carry their term in a field named Term. A vote request must set Candidacy in its
// [node.Content], and the response must implement [node.Voter]. Pre-vote requests and responses
// must set PreVote in their Content. A [node.LogEntry] without a command needs a Name, such as
// "no-op". If the servers expose too little information to check a rule, the run has no verdict, and
// its error explains what is missing.
//
// The two rules that depend on a majority are skipped if the [Guarantees] include ChangesMembers or
// RepairsDisks. With NoDisk or MayForget, the rules about terms and votes are skipped as well.
func RaftRules() Invariants { return &paperRules{name: "RaftRules", rules: raftRuleSet(raftrules.All)} }

// raftRuleSet implements ruleSet for Raft.
type raftRuleSet raftrules.Rules

func (r raftRuleSet) list() []node.Invariant { return raftrules.Rules(r).List() }

func (r raftRuleSet) applicableTo(p Protocol) ruleSet {
	rules := raftrules.Rules(r)
	if !p.hasFixedMajorities() {
		rules &^= raftrules.Majorities
	}
	if g := p.Promises(); g.NoDisk || g.MayForget {
		rules &^= raftrules.Promises
	}
	return raftRuleSet(rules)
}

func (r raftRuleSet) newChecker(members int, describe func(node.LogEntry) string) ruleChecker {
	checker := raftrules.New(raftrules.Config{Rules: raftrules.Rules(r), Members: members, SeesMessages: true, Describe: describe})
	return explaining[raftrules.Violation]{checker}
}
