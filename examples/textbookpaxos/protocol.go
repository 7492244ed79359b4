package textbookpaxos

import (
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Protocol describes this implementation to package lab, and checks it against the rules in Paxos
// Made Simple.
var Protocol = lab.Protocol{
	Name:   "textbook",
	Family: "Textbook Paxos",
	Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return New(env, servers, machine()) }
	},
	Invariants: lab.PaxosRules,
	Guarantees: lab.Guarantees{NeedsAllLinks: true}, // it has neither pre-vote nor check-quorum
}
