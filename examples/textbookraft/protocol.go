package textbookraft

import (
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Protocol describes this implementation to package lab, and checks it against the rules in the
// Raft paper.
var Protocol = lab.Protocol{
	Name:   "textbook",
	Family: "Textbook Raft",
	Server: func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return New(env, servers, machine(), settings.SnapshotEvery) }
	},
	Invariants: lab.RaftRules,
	Guarantees: lab.Guarantees{NeedsAllLinks: true}, // it has neither pre-vote nor check-quorum
}
