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
	"quorumlab/internal/checkers/paperrules"
	"quorumlab/internal/text/blame"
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

var paper = paperrules.Paper[Rules]{Title: "the Raft paper", Rules: []paperrules.Rule[Rules]{
	{Bit: ElectionSafety, Name: "Election Safety", Section: "§5.2", Text: "at most one leader is elected in a term"},
	{Bit: LeaderAppendOnly, Name: "Leader Append-Only", Section: "§5.3", Text: "a leader never overwrites or deletes entries in its log"},
	{Bit: LogMatching, Name: "Log Matching", Section: "§5.3", Text: "two logs that contain an entry with the same index and term are identical up to that entry"},
	{Bit: LeaderCompleteness, Name: "Leader Completeness", Section: "§5.4", Text: "a committed entry is in the logs of all later leaders"},
	{Bit: StateMachineSafety, Name: "State Machine Safety", Section: "§5.4.3", Text: "no two servers commit or apply different entries at the same index"},
	{Bit: CommittedNeverChange, Name: "Committed Entries Never Change", Section: "§5.3", Text: "a server never overwrites or deletes an entry that it has committed"},
	{Bit: CommittedOnMajority, Name: "Committed Entries Are on a Majority", Section: "§5.3", Text: "a majority of the servers stores each committed entry"},
	{Bit: NoWinnerLacksCommitted, Name: "No Server Can Win Without a Committed Entry", Section: "§5.4.1", Text: "a server that is missing a committed entry cannot win a majority of the votes"},
	{Bit: TermsNeverGoBack, Name: "Terms Never Go Back", Section: "§5.1 and Figure 2", Text: "a server's currentTerm never decreases, and is durable before the server sends it in a message"},
	{Bit: OneVote, Name: "One Vote in Each Term", Section: "§5.2 and Figure 2", Text: "a server votes for at most one candidate per term, even across restarts"},
}}

// List returns the name and description of each rule in the set.
func (r Rules) List() []node.Invariant { return paper.List(r) }

// Violation describes a handler call that violated one of Raft's rules.
type Violation struct {
	Rule    Rules
	Fact    string // what the servers did, as a sentence without a final full stop
	Subject blame.Subject

	advice advice
}

type advice = paperrules.Advice

var (
	countOwnTerm   = advice{Section: "§5.4.2 and Figure 8", Text: "a leader commits by counting replicas only for entries from its current term"}
	countVotes     = advice{Section: "§5.2", Text: "a candidate needs votes from a majority, all in its current term"}
	rejectOldTerm  = advice{Section: "§5.1 and Figure 2", Text: "a server rejects requests with a stale term"}
	saveEntries    = advice{Section: "Figure 2", Text: "a server must store an entry durably before it acknowledges or counts that entry"}
	keepMatching   = advice{Section: "§5.3", Text: "a follower truncates its log only at the first entry that conflicts with the leader's log"}
	limitCommit    = advice{Section: "Figure 2", Text: "a follower sets commitIndex to min(leaderCommit, index of last new entry)"}
	discardSuffix  = advice{Section: "§7 and Figure 13", Text: "a server keeps the entries that follow a snapshot only if its log contains the snapshot's last entry"}
	followerCommit = advice{Section: "§5.3", Text: "a follower commits only entries that a leader has committed"}
)

// Name returns the name of the violated rule.
func (v Violation) Name() string { return paper.Name(v.Rule) }

// Explained converts v to a node.Violation whose detail states what happened, followed by what the
// paper requires.
func (v Violation) Explained() *node.Violation { return paper.Explain(v.Rule, v.Fact, v.advice) }

// Err is like Explained, but returns an error that also carries the subject.
func (v Violation) Err() error { return blame.Wrap(v.Explained(), v.Subject) }
