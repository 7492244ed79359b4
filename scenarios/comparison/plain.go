package comparison

import (
	"slices"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// plainProtocol returns p with the extensions to the published protocol disabled, as the setting
// additions=off does.
func plainProtocol(p lab.Protocol) lab.Protocol {
	server := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, s lab.Settings) node.Factory {
		s.Plain = true
		return server(servers, machine, s)
	}
	return p
}

// plainAspect returns a copy of a without the cases that require protocol extensions.
func plainAspect(a Aspect) Aspect {
	a.Cases = slices.DeleteFunc(slices.Clone(a.Cases), func(which string) bool { return slices.Contains(a.needAdditions, which) })
	return a
}

// options returns a sentence that lists the enabled protocol extensions. It returns "" unless the
// table compares Raft with Paxos, because other protocols may not implement the extensions.
func (t *Table) options() string {
	switch {
	case !t.comparesRaftAndPaxos():
		return ""
	case t.plain:
		return "Options: matched configuration, with batching on. PreVote, CheckQuorum, back-off, pipelining and parallel writes are off."
	}
	return "Options: matched configuration, with PreVote, CheckQuorum, back-off, batching, pipelining and parallel writes on."
}
