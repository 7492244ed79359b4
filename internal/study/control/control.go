// Package control modifies individual rules of the built-in Raft and Paxos implementations, for use
// in a study's control experiments.
//
// The server code is unchanged. A rule either adjusts a setting or intercepts the events between a
// server and its environment, for example to delay or drop messages and timeouts. Both protocols
// must tolerate such faults anyway, so no rule can compromise their safety.
package control

import (
	"cmp"

	"quorumlab/internal/simulation/describe"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// Rules is a bit set of protocol modifications. Each removes one of the differences between Raft
// and Paxos that docs/reference/terms.md lists.
type Rules int

// The available rules.
const (
	OneCandidate    Rules = 1 << iota // a server waits to hear of the latest candidate before it campaigns
	UpToDateLeaders                   // acceptors withhold promises from a candidate whose log is behind
	NoHoles                           // acceptors acknowledge a slot only once they have all earlier slots
	NoSnapshots                       // servers never compact their logs
	OneFormat                         // replication messages have the same overhead in both protocols
	// PausedTransfers makes a Paxos leader hold client requests during a leadership transfer, and
	// wait until its successor has every command.
	PausedTransfers
	SmallWindow // at most smallWindow commands may be in flight
)

const smallWindow = 64

// Change reports whether any of the rules in r affect protocol p.
func (r Rules) Change(p lab.Protocol) bool {
	if p.Family == lab.Raft.Family {
		return r&^(UpToDateLeaders|NoHoles|PausedTransfers) != 0
	}
	return r != 0 && p.Family == lab.Paxos.Family
}

// Apply returns a version of p that follows the rules in r. The modified protocol has no invariant
// checks, because they require the unwrapped server types.
func (r Rules) Apply(p lab.Protocol) lab.Protocol {
	if !r.Change(p) {
		return p
	}
	original := p.Server
	p.Invariants = nil
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		if r&NoSnapshots != 0 {
			settings.SnapshotEvery = 0
		}
		if r&SmallWindow != 0 {
			settings.InFlight = smallWindow
		}
		cluster := make(map[node.ID]node.Handler)
		factory := original(servers, machine, settings)
		last := &candidacy{timeout: cmp.Or(settings.ElectionTimeout, raft.DefaultConfig(servers).ElectionTimeoutMin)}
		return func(env node.Env) node.Handler {
			g := &gate{Env: env, rules: r, last: last, cluster: cluster}
			cluster[env.ID()] = factory(g)
			return g.around(cluster[env.ID()])
		}
	}
	return p
}

// gate sits between a server and its environment, and intercepts the server's messages and
// timeouts.
type gate struct {
	node.Env
	rules  Rules
	server interface {
		node.Handler
		node.StatusReporter
	}
	electionTimer node.Timer
	last          *candidacy               // most recent candidacy; shared by all servers
	cluster       map[node.ID]node.Handler // latest incarnation of each server
	transfer      pausedTransfer
	rejections    rejections
	replies       orderedReplies
}

// around wraps h so that its incoming messages and timeouts pass through the gate. The wrapper
// exposes all of the server's other methods.
func (g *gate) around(h node.Handler) node.Handler {
	switch server := h.(type) {
	case *raft.Server:
		g.server = server
		g.electionTimer = raft.ElectionTimer
		g.rules &^= NoHoles | PausedTransfers
		return raftServer{server, g}
	case *paxos.Server:
		g.server = server
		g.electionTimer = paxos.LeaderTimer
		return paxosServer{server, g}
	}
	g.rules = 0 // a custom protocol that merely shares the family name
	return h
}

type raftServer struct {
	*raft.Server
	gate *gate
}

func (s raftServer) Receive(from node.ID, m node.Message) { s.gate.receive(from, m) }
func (s raftServer) Timeout(t node.Timer)                 { s.gate.timeout(t) }

type paxosServer struct {
	*paxos.Server
	gate *gate
}

func (s paxosServer) Receive(from node.ID, m node.Message) { s.gate.receive(from, m) }
func (s paxosServer) Timeout(t node.Timer)                 { s.gate.timeout(t) }

func (g *gate) receive(from node.ID, m node.Message) {
	if e, ok := m.(envelope); ok {
		m = e.Message
	}
	prepare, isPrepare := m.(paxos.Prepare)
	switch {
	case g.rules&PausedTransfers != 0:
		g.receiveAroundTransfer(from, m)
	case g.rules&UpToDateLeaders != 0 && isPrepare:
		g.receivePrepare(from, prepare)
	case g.rules&OneCandidate != 0 && describe.Content(m).Vote:
		g.receiveVote(from, m)
	default:
		g.server.Receive(from, m)
	}
	if g.rules&NoHoles != 0 {
		g.resendChosen(from, m)
		g.closeHoles(m)
	}
}

// Send implements node.Env.
func (g *gate) Send(to node.ID, m node.Message) {
	if accepted, ok := m.(paxos.Accepted); ok && g.rules&NoHoles != 0 {
		g.replyInOrder(accepted)
		return
	}
	if !g.withholds(m) {
		g.transmit(to, m)
	}
}
