package lab

import (
	"quorumlab/lab/internal/options"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Protocol describes an implementation under test. Its servers must respond to each rsm.Request
// with an rsm.Reply.
type Protocol struct {
	Name   string // identifier used in commands and file names
	Family string // display name used in figure titles
	Title  string // one-line description
	// Server returns a factory for the servers of a cluster, given the initial members, a
	// constructor for the state machine to replicate, and the scenario's settings.
	Server func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory
	// Invariants returns a new checker for the internal state of one cluster. It may be nil if the
	// protocol defines no invariants.
	Invariants func() Invariants
	// Guarantees describes the faults and features that the protocol supports. Runs stay within
	// these guarantees.
	Guarantees Guarantees
	// Messages lists the unqualified type names of the messages that servers exchange, so that a
	// swarm can delay or drop messages by type. If nil, the Raft and Paxos types are used. [Test]
	// discovers the types of other protocols automatically; see [Protocol.WithMessages].
	Messages []string
	// Programs, if non-nil, is used instead of Server, and starts the external programs for a run
	// (see [Replay.Mirror]). If r.Failure is set, the run is part of a shrinking search that only
	// needs to reproduce that failure, so the programs need not wait long for recovery.
	Programs func(w *sim.World, r Replay) Programs
	// Switches, if non-nil, returns the policy for preempting the programs' goroutines in the run
	// with the given seed.
	Switches func(seed uint64) Switches
	// Performs, if non-nil, reports whether the programs support a [sim.Action] other than restart
	// and upgrade.
	Performs func(action string) bool
	// Hosts optionally specifies display names for the servers, starting with S1. Reports and
	// figures use these names, but faults, replay files, traces and JSON fields still use S1, S2
	// and so on.
	Hosts []string
	// Recorded indicates that the programs play back a single recorded run, which reports can
	// repeat but not modify.
	Recorded bool
	// Scenario names the only scenario that the protocol can run, for protocols that need special
	// clients. If empty, the protocol can run any general-purpose scenario.
	Scenario string
	// TakesWriteQuorum indicates that Server honours Settings.WriteQuorum. If false, a run that
	// sets WriteQuorum is invalid.
	TakesWriteQuorum bool

	// Reconfigures indicates that the protocol supports membership changes.
	//
	// Deprecated: use Guarantees.ChangesMembers.
	Reconfigures bool
	// Repairs indicates that servers detect and repair disk corruption.
	//
	// Deprecated: use Guarantees.RepairsDisks.
	Repairs bool
	// Forgets indicates that servers may lose acknowledged commands.
	//
	// Deprecated: use Guarantees.MayForget.
	Forgets bool

	original   *Protocol             // the built-in protocol that this one was copied from, or nil
	fixed      bool                  // whether Server ignores its arguments
	minServers int                   // minimum cluster size, for protocols that need one server per role
	purposes   [node.Purposes]string // message types for each purpose; see node.PurposeLister
	// rareMessages lists additional message types that a filter may name, even though a given run
	// might never send them.
	rareMessages []string
}

// Raft is the Raft implementation in package raft.
var Raft = builtInProtocol(Protocol{
	Name:   "raft",
	Family: "Raft",
	Title:  "Raft (Ongaro & Ousterhout 2014)",
	Server: func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		config := options.RaftConfig(servers, settings)
		return func(env node.Env) node.Handler { return raft.New(env, config, machine()) }
	},
	Invariants: func() Invariants {
		return typed[*raft.Server]{raft.NewInvariants()}
	},
	rareMessages: []string{"PreVote", "PreVoteReply", "TimeoutNow", "BoundRequest", "Bound"},
	Reconfigures: true,
	Repairs:      true,
})

// Paxos is the implementation of Multi-Paxos with a stable leader in package paxos.
var Paxos = builtInProtocol(Protocol{
	Name:   "paxos",
	Family: "Paxos",
	Title:  "Multi-Paxos with a stable leader (Lamport 2001)",
	Server: func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		config := options.PaxosConfig(servers, settings)
		return func(env node.Env) node.Handler { return paxos.New(env, config, machine()) }
	},
	Invariants: func() Invariants {
		return typed[*paxos.Server]{paxos.NewInvariants()}
	},
	rareMessages: []string{"Nack", "Missing", "HandOver", "Known", "CatchUpRequest", "FillRequest"},

	TakesWriteQuorum: true,
	Reconfigures:     true,
	Repairs:          true,
})

// typed adapts a checker for a specific server type S to the Invariants interface.
type typed[S node.Handler] struct {
	judge interface {
		Check(id node.ID, server S) error
		CheckAll() error
	}
}

func (t typed[S]) Check(id node.ID, server node.Handler) error {
	return t.judge.Check(id, server.(S))
}

// Invariants implements node.InvariantLister.
func (t typed[S]) Invariants() []node.Invariant {
	if lister, ok := t.judge.(node.InvariantLister); ok {
		return lister.Invariants()
	}
	return nil
}

func (t typed[S]) CheckAll() error { return t.judge.CheckAll() }
