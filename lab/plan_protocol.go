package lab

import (
	"quorumlab/lab/internal/options"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Protocol is an implementation under test. It answers rsm.Request with rsm.Reply.
type Protocol struct {
	Name   string // in commands and files
	Family string // in titles of pictures
	Title  string // a description in one line
	// Server returns a function that creates one server of a cluster.
	Server func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory
	// Invariants returns a new checker for the inside of one cluster. It is nil if the
	// protocol has no invariants.
	Invariants func() Invariants
	// Guarantees lists what the protocol promises. Runs test nothing else.
	Guarantees Guarantees
	// Messages lists the types of the messages between servers, without their package. The
	// swarm delays or drops messages of one type. Nil means the types of Raft and Paxos.
	// [Test] finds the types of other protocols, see WithMessages.
	Messages []string
	// Programs, if set, replaces Server. It starts programs outside the simulator for a run.
	// See [Replay.Mirror]. If the replay has a Failure, shrinking only asks whether the run shows that one, so
	// the run need not wait long for a recovery from it.
	Programs func(w *sim.World, r Replay) Programs
	// Switches, if set, says how the goroutines of Programs are interrupted in the run of a seed.
	Switches func(seed uint64) Switches
	// Performs, if set, reports whether the Programs know a further [sim.Action], besides restart and upgrade.
	Performs func(action string) bool
	// Hosts, if set, are the user's names of the servers, from S1 on. Reports, pages and pictures show them.
	// Faults, replay files, traces and JSON fields keep S1, S2 and so on.
	Hosts []string
	// Recorded means that the Programs play back one run. Reports can repeat it, but not vary it.
	Recorded bool
	// Scenario names the only scenario that the protocol can run, because it needs its own
	// clients. Empty means any other scenario.
	Scenario string
	// TakesWriteQuorum means that Server obeys Settings.WriteQuorum. Other protocols don't run with it.
	TakesWriteQuorum bool

	// Reconfigures means that the membership can change.
	//
	// Deprecated: use Guarantees.ChangesMembers.
	Reconfigures bool
	// Repairs means that servers notice and repair damaged disks.
	//
	// Deprecated: use Guarantees.RepairsDisks.
	Repairs bool
	// Forgets means that servers may lose commands that they have answered.
	//
	// Deprecated: use Guarantees.MayForget.
	Forgets bool

	original   *Protocol             // the built-in protocol that this one was copied from, or nil
	fixed      bool                  // Server ignores the members that it is given
	minServers int                   // the fewest servers that it runs with: one for each role
	purposes   [node.Purposes]string // of Messages, see node.PurposeLister
	// rareMessages are types that a run may not send, besides those with a purpose. A filter may name them.
	rareMessages []string
}

// Raft is package raft.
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

// Paxos is package paxos: Multi-Paxos with a stable leader.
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

// typed adapts a checker for one protocol's server type to Invariants.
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
