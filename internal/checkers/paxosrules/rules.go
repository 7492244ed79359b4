// Package paxosrules checks any Multi-Paxos implementation against the rules in the paper (Lamport,
// "Paxos Made Simple", 2001). It relies only on what each server exposes: its node.Status, its
// node.LogEntry values, its promised ballot, and the promises in the messages that it sends.
//
// The checker infers proposals and acceptances from the servers' logs, so it does not depend on how
// they are batched or acknowledged. It does not inspect disks, and assumes that a server stores
// whatever it has in memory, or had in memory when it crashed. A missing disk write is therefore
// detected only when the server restarts without the data.
//
// The rules are available to users as lab.PaxosRules, and are also used by the grader for the Paxos
// exercise.
package paxosrules

import (
	"quorumlab/internal/checkers/paperrules"
	"quorumlab/internal/text/blame"
	"quorumlab/node"
)

// Rules is a bit set of rules.
type Rules uint16

// The individual rules.
const (
	PromisesNeverGoBack Rules = 1 << iota
	PromiseCoversAccepted
	PromisesAreKept
	OneLeader
	OneValuePerBallot
	MajorityPromises
	AdoptsHighest
	ChosenStays
	ChosenByMajority
	SingleValue

	All = SingleValue<<1 - 1
	// Majorities is the set of rules that count promises or acceptances. These rules require a
	// fixed membership, majority quorums, and disks that never lose synced data.
	Majorities = MajorityPromises | AdoptsHighest | ChosenStays | ChosenByMajority
	// Promises is the set of rules that require an acceptor to preserve its promise across
	// restarts.
	Promises = PromisesNeverGoBack | PromiseCoversAccepted | PromisesAreKept

	// messageRules is the set of rules that need node.Acceptor and calls to Checker.Sent.
	messageRules = Promises | MajorityPromises | AdoptsHighest
)

var paper = paperrules.Paper[Rules]{Title: "Paxos Made Simple", Rules: []paperrules.Rule[Rules]{
	{Bit: PromisesNeverGoBack, Name: "Promises Never Go Back", Section: "§2.2", Text: "an acceptor remembers the highest ballot that it has promised, and never replaces that promise with a lower ballot"},
	{Bit: PromiseCoversAccepted, Name: "A Promise Covers What Was Accepted", Section: "§2.2", Text: "an acceptor must be able to report its highest-numbered proposal, so its promised ballot is never lower than a ballot that it has accepted"},
	{Bit: PromisesAreKept, Name: "An Acceptor Keeps Its Promise", Section: "§2.2 (P1a)", Text: "an acceptor accepts a proposal only if it has not promised a higher ballot"},
	{Bit: OneLeader, Name: "A Ballot Has One Leader", Section: "§2.5", Text: "different proposers choose their ballots from disjoint sets"},
	{Bit: OneValuePerBallot, Name: "A Ballot Has One Value", Section: "§2.2 and §2.5", Text: "a ballot proposes at most one value for each slot, even if its proposer restarts"},
	{Bit: MajorityPromises, Name: "A Majority Promises Before a Proposal", Section: "§2.2 (phase 2a)", Text: "a proposer issues a proposal only after a majority has promised its ballot"},
	{Bit: AdoptsHighest, Name: "A Proposer Adopts the Highest Accepted Value", Section: "§2.2 (P2c)", Text: "each promise reports the acceptor's highest-numbered proposal, and the proposer must use the value with the highest ballot among a majority of the promises"},
	{Bit: ChosenStays, Name: "Higher Ballots Keep the Chosen Value", Section: "§2.2 (P2b)", Text: "once a value is chosen, every higher ballot proposes that value"},
	{Bit: ChosenByMajority, Name: "A Majority Accepts a Chosen Value", Section: "§2.2 and §2.3", Text: "a value is chosen only when a majority has accepted it in the same ballot"},
	{Bit: SingleValue, Name: "Only a Single Value Is Chosen", Section: "§2.1", Text: "only one value is chosen for each slot, and it never changes"},
}}

// List returns the name and description of each rule in the set.
func (r Rules) List() []node.Invariant { return paper.List(r) }

// Violation describes a handler call that violated one of the Paxos rules.
type Violation struct {
	Rule    Rules
	Fact    string // what the servers did, as a sentence without a final full stop
	Subject blame.Subject

	advice advice
}

type advice = paperrules.Advice

var (
	saveResponse = advice{Section: "§2.5", Text: "an acceptor records its response in stable storage before it sends the response"}
	keepHighest  = advice{Section: "§2.2", Text: "an acceptor remembers the highest-numbered proposal that it has ever accepted"}
	learnValue   = advice{Section: "§2.3", Text: "a learner must find out which value was chosen, because it may have accepted a different value"}
)

// Name returns the name of the violated rule.
func (v Violation) Name() string { return paper.Name(v.Rule) }

// Explained converts v to a node.Violation whose detail states what happened, followed by what the
// paper requires.
func (v Violation) Explained() *node.Violation { return paper.Explain(v.Rule, v.Fact, v.advice) }

// Err is like Explained, but returns an error that also carries the subject.
func (v Violation) Err() error { return blame.Wrap(v.Explained(), v.Subject) }
