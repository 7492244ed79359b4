// Package draft has protocols that lead up to Paxos. Each lacks a rule of package synod or package paxos,
// so that the course can show the run that needs this rule. They are for step mode only.
package draft

import (
	"slices"

	"quorumlab/node"
	"quorumlab/paxos/synod"
)

// Draft names a protocol. The empty one is Paxos with all its rules.
type Draft string

// The drafts, in the order of the course. The first three have neither numbers nor promises.
const (
	keepFirst   Draft = "keep-first"   // an acceptor accepts only the first value
	keepLast    Draft = "keep-last"    // it accepts every value
	askFirst    Draft = "ask-first"    // the same, but a proposer first asks a majority for their values
	firstReport Draft = "first-report" // a proposer takes the first reported value, whatever its number
	noDisk      Draft = "no-disk"      // an acceptor forgets everything in a crash
)

// Names lists the drafts, as the values of a setting.
const Names = string(keepFirst + "|" + keepLast + "|" + askFirst + "|" + firstReport + "|" + noDisk)

func (d Draft) hasNumbers() bool { return d != keepFirst && d != keepLast && d != askFirst }

// Proposer returns a proposer of a value.
func (d Draft) Proposer(env node.Env, config synod.Config, value synod.Value) node.Handler {
	switch {
	case !d.hasNumbers():
		return &proposer{learner: newLearner(config), env: env, own: value, asks: d == askFirst}
	case d == firstReport:
		return &firstReportProposer{Proposer: synod.NewProposer(env, config, value)}
	}
	return synod.NewProposer(env, config, value)
}

// Acceptor returns an acceptor.
func (d Draft) Acceptor(env node.Env, config synod.Config) node.Handler {
	switch {
	case !d.hasNumbers():
		return &acceptor{env: env, learners: config.Learners, keepsFirst: d == keepFirst}
	case d == noDisk:
		return disklessAcceptor{synod.NewAcceptor(env, config), env}
	}
	return synod.NewAcceptor(env, config)
}

// Learner returns a learner.
func (d Draft) Learner(env node.Env, config synod.Config) node.Handler {
	if !d.hasNumbers() {
		return newLearner(config)
	}
	return synod.NewLearner(env, config)
}

// add returns a sorted set of machines with one more.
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
