package lab

import (
	"quorumlab/internal/paxosrules"
	"quorumlab/node"
)

// PaxosRules returns a checker that verifies the rules of Paxos Made Simple after every step of any
// Multi-Paxos implementation. To use it, assign PaxosRules to the Invariants field of a [Protocol]
// or [Scenario]. All other checks still run.
//
// It checks the following rules:
//   - An acceptor's promised ballot never drops below a promise that it has sent, even across a
//     restart, and is never lower than a ballot that it has accepted.
//   - An acceptor accepts no proposal below a promise that it has sent.
//   - A ballot has at most one leader, and proposes at most one value for each slot.
//   - A proposer needs promises from a majority, and proposes the highest-ballot value that some
//     majority of them had accepted, if there is one.
//   - A value is chosen only if a majority has accepted it in the same ballot, and a chosen value
//     never changes.
//
// The server must implement the Status and LogEntry methods (see [node.Status]) and
// [node.Acceptor], and its response to a Prepare must implement [node.Promiser]. Slots and ballots
// start at 1. LogEntry must return the value that the server has accepted in a slot, with its ballot
// as the Term, until the server knows the chosen value, and the chosen value from then on. If the
// servers expose too little information to check a rule, the run has no verdict, and its error
// explains what is missing.
//
// Some designs require adjustments to these methods:
//   - If a ballot is a struct, convert it to a number with the same order, such as
//     round*100 + server, in all four methods.
//   - If the server promises each slot separately, return that slot's promise from PromisedBallot,
//     and set OnlySlot in the message's [node.Promise].
//   - If the same message also rejects a Prepare or responds to a pre-vote, return the zero
//     [node.Promise] in those cases.
//   - If the server learns a chosen value without its ballot, return the value from LogEntry with
//     any Term, including zero. If it accepts and learns a value in the same step, return the
//     accepted ballot.
//   - If the server takes snapshots, set First in its [node.Status] to the first slot after the
//     snapshot.
//   - If the server follows §2.2 literally, so that accepting does not raise the promise but a lower
//     proposal never replaces a higher one, return the higher of the promise and the slot's
//     accepted ballot from PromisedBallot.
//
// The four rules that depend on a majority are skipped if the [Guarantees] include ChangesMembers
// or RepairsDisks, or if the protocol sets TakesWriteQuorum. With NoDisk or MayForget, the rules
// about an acceptor's promise are skipped as well. With NoLeader, a ballot may have multiple leaders.
func PaxosRules() Invariants {
	return &paperRules{name: "PaxosRules", rules: paxosRuleSet(paxosrules.All)}
}

// paxosRuleSet implements ruleSet for Paxos.
type paxosRuleSet paxosrules.Rules

func (r paxosRuleSet) list() []node.Invariant { return paxosrules.Rules(r).List() }

func (r paxosRuleSet) applicableTo(p Protocol) ruleSet {
	rules, g := paxosrules.Rules(r), p.Promises()
	if !p.hasFixedMajorities() {
		rules &^= paxosrules.Majorities
	}
	if g.NoDisk || g.MayForget {
		rules &^= paxosrules.Promises
	}
	if g.NoLeader {
		rules &^= paxosrules.OneLeader
	}
	return paxosRuleSet(rules)
}

func (r paxosRuleSet) newChecker(members int, describe func(node.LogEntry) string) ruleChecker {
	checker := paxosrules.New(paxosrules.Config{Rules: paxosrules.Rules(r), Members: members, Describe: describe})
	return explaining[paxosrules.Violation]{checker}
}
