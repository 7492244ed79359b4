package textbook

import (
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Protocol is this Raft, checked by the rules of the paper.
var Protocol = lab.Protocol{
	Name: "textbook",
	Server: func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return New(env, servers, machine(), settings.SnapshotEvery) }
	},
	Invariants: lab.RaftRules,
}
