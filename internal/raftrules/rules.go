// Package raftrules checks any Raft implementation against the rules in the paper (Ongaro and
// Ousterhout, "In Search of an Understandable Consensus Algorithm", extended version, 2014). It
// relies only on what each server exposes: its node.Status, its node.LogEntry values, and the terms
// and votes in the messages that it sends.
//
// The checker does not inspect disks. It assumes that a server stores whatever it has in memory, or
// had in memory when it crashed. A missing disk write is therefore detected only when the server
// restarts without the data.
//
// The rules are available to users as lab.RaftRules, and are also used by the grader for the Raft
// exercise.
package raftrules

import (
	"cmp"
	"fmt"
	"strings"

	"quorumlab/node"
)

// Rules is a bit set of rules.
type Rules uint16

// The individual rules. The first five are the properties from Figure 3 of the paper.
const (
	ElectionSafety Rules = 1 << iota
	LeaderAppendOnly
	LogMatching
	LeaderCompleteness
	StateMachineSafety
	CommittedNeverChange
	CommittedOnMajority
	NoWinnerLacksCommitted
	TermsNeverGoBack
	OneVote

	All = OneVote<<1 - 1
	// Figure3 is the set of properties from Figure 3 of the paper.
	Figure3 = ElectionSafety | LeaderAppendOnly | LogMatching | LeaderCompleteness | StateMachineSafety
	// Majorities is the set of rules that count replicas or votes. These rules require a fixed
	// membership and disks that never lose synced data.
	Majorities = CommittedOnMajority | NoWinnerLacksCommitted
	// Promises is the set of rules that require a server to preserve its term and vote across
	// restarts.
	Promises = TermsNeverGoBack | OneVote

	logRules = All &^ ElectionSafety &^ Promises
)

// description holds a rule's name, a statement of the rule, and the section of the paper that
// defines it.
type description struct {
	rule                Rules
	name, section, text string
}

var descriptions = []description{
	{ElectionSafety, "Election Safety", "§5.2", "at most one leader is elected in a term"},
	{LeaderAppendOnly, "Leader Append-Only", "§5.3", "a leader never overwrites or deletes entries in its log"},
	{LogMatching, "Log Matching", "§5.3", "two logs that contain an entry with the same index and term are identical up to that entry"},
	{LeaderCompleteness, "Leader Completeness", "§5.4", "a committed entry is in the logs of all later leaders"},
	{StateMachineSafety, "State Machine Safety", "§5.4.3", "no two servers commit or apply different entries at the same index"},
	{CommittedNeverChange, "Committed Entries Never Change", "§5.3", "a server never overwrites or deletes an entry that it has committed"},
	{CommittedOnMajority, "Committed Entries Are on a Majority", "§5.3", "a majority of the servers stores each committed entry"},
	{NoWinnerLacksCommitted, "No Server Can Win Without a Committed Entry", "§5.4.1", "a server that is missing a committed entry cannot win a majority of the votes"},
	{TermsNeverGoBack, "Terms Never Go Back", "§5.1 and Figure 2", "a server's currentTerm never decreases, and is durable before the server sends it in a message"},
	{OneVote, "One Vote in Each Term", "§5.2 and Figure 2", "a server votes for at most one candidate per term, even across restarts"},
}

// List returns the name and description of each rule in the set.
func (r Rules) List() (all []node.Invariant) {
	for _, d := range descriptions {
		if r&d.rule != 0 {
			all = append(all, node.Invariant{Name: d.name, Text: strings.ToUpper(d.text[:1]) + d.text[1:] + "."})
		}
	}
	return all
}

func describe(rule Rules) description {
	for _, d := range descriptions {
		if d.rule == rule {
			return d
		}
	}
	panic(fmt.Sprintf("raftrules: %b is not a single rule", rule))
}

// Violation describes a handler call that violated one of Raft's rules.
type Violation struct {
	Rule Rules
	Fact string // what the servers did, as a sentence without a final full stop

	advice advice
}

// advice is a more specific explanation that replaces a rule's general description when the
// violation shows which part of the paper the server ignored.
type advice struct{ section, text string }

var (
	countOwnTerm   = advice{"§5.4.2 and Figure 8", "a leader commits by counting replicas only for entries from its current term"}
	countVotes     = advice{"§5.2", "a candidate needs votes from a majority, all in its current term"}
	rejectOldTerm  = advice{"§5.1 and Figure 2", "a server rejects requests with a stale term"}
	saveEntries    = advice{"Figure 2", "a server must store an entry durably before it acknowledges or counts that entry"}
	keepMatching   = advice{"§5.3", "a follower truncates its log only at the first entry that conflicts with the leader's log"}
	limitCommit    = advice{"Figure 2", "a follower sets commitIndex to min(leaderCommit, index of last new entry)"}
	discardSuffix  = advice{"§7 and Figure 13", "a server keeps the entries that follow a snapshot only if its log contains the snapshot's last entry"}
	followerCommit = advice{"§5.3", "a follower commits only entries that a leader has committed"}
)

// Name returns the name of the violated rule.
func (v Violation) Name() string { return describe(v.Rule).name }

// Explained converts v to a node.Violation whose detail states what happened, followed by what the
// paper requires.
func (v Violation) Explained() *node.Violation {
	d := describe(v.Rule)
	requirement := cmp.Or(v.advice, advice{d.section, d.text})
	return &node.Violation{Invariant: d.name, Detail: fmt.Sprintf("%s. According to %s of the Raft paper, %s", v.Fact, requirement.section, requirement.text)}
}
