package comparison

import (
	"slices"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// plainProtocol returns a protocol without additions, as with the setting additions=off.
func plainProtocol(p lab.Protocol) lab.Protocol {
	server := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, s lab.Settings) node.Factory {
		s.Plain = true
		return server(servers, machine, s)
	}
	return p
}

// plainAspect leaves out the cases that need these additions.
func plainAspect(a Aspect) Aspect {
	a.Cases = slices.DeleteFunc(slices.Clone(a.Cases), func(which string) bool { return slices.Contains(a.needAdditions, which) })
	return a
}

// options says which additions to the protocols of the papers were on. It is empty for other protocols than
// ours, which may not have them.
func (t *Table) options() string {
	switch {
	case !t.comparesRaftAndPaxos():
		return ""
	case t.plain:
		return "Options: equal terms, with batching on. PreVote, CheckQuorum, back-off, pipelining and parallel writes are off."
	}
	return "Options: equal terms, with PreVote, CheckQuorum, back-off, batching, pipelining and parallel writes on."
}
