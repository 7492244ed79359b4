// Package draft implements the deliberately flawed protocols with which the course builds up to
// Paxos. Each draft omits a rule of package synod or package paxos, so that the course can show a
// run in which that rule is needed. The drafts work only in step mode.
package draft

import (
	"slices"

	"quorumlab/node"
	"quorumlab/paxos/synod"
)

// Draft is the name of a draft protocol. The empty name selects correct Paxos.
type Draft string

// The single-decree drafts, in the order in which the course presents them. The first three use
// neither proposal numbers nor promises.
const (
	keepFirst   Draft = "keep-first"   // an acceptor accepts only the first value that it receives
	keepLast    Draft = "keep-last"    // an acceptor accepts every value that it receives
	askFirst    Draft = "ask-first"    // like keepLast, but a proposer first queries a majority for their values
	firstReport Draft = "first-report" // a proposer adopts the first reported value, regardless of its number
	noDisk      Draft = "no-disk"      // an acceptor loses all its state in a crash
)

// Names lists the single-decree drafts, in the syntax of trace.Setting.Form.
const Names = string(keepFirst + "|" + keepLast + "|" + askFirst + "|" + firstReport + "|" + noDisk)

func (d Draft) hasNumbers() bool { return d != keepFirst && d != keepLast && d != askFirst }

// Proposer returns the draft's proposer for the given value.
func (d Draft) Proposer(env node.Env, config synod.Config, value synod.Value) node.Handler {
	switch {
	case !d.hasNumbers():
		return &proposer{learner: newLearner(config), env: env, own: value, asks: d == askFirst}
	case d == firstReport:
		return &firstReportProposer{Proposer: synod.NewProposer(env, config, value)}
	}
	return synod.NewProposer(env, config, value)
}

// Acceptor returns the draft's acceptor.
func (d Draft) Acceptor(env node.Env, config synod.Config) node.Handler {
	switch {
	case !d.hasNumbers():
		return &acceptor{env: env, learners: config.Learners, keepsFirst: d == keepFirst}
	case d == noDisk:
		return disklessAcceptor{synod.NewAcceptor(env, config), env}
	}
	return synod.NewAcceptor(env, config)
}

// Learner returns the draft's learner.
func (d Draft) Learner(env node.Env, config synod.Config) node.Handler {
	if !d.hasNumbers() {
		return newLearner(config)
	}
	return synod.NewLearner(env, config)
}

// add inserts id into a sorted set of machines, and returns the updated set.
func add(set []node.ID, id node.ID) []node.ID {
	i, found := slices.BinarySearch(set, id)
	if found {
		return set
	}
	return slices.Insert(set, i, id)
}

func isMajority(config synod.Config, acceptors []node.ID) bool {
	return len(acceptors) > len(config.Acceptors)/2
}
