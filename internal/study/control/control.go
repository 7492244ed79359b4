// Package control changes one rule of our Raft or Paxos, for the control experiments of a study.
//
// The servers stay as they are. A rule only stands between a server and its environment, where it delays or drops
// messages and timeouts. Both protocols have to tolerate that, so no rule makes them unsafe.
package control

import (
	"cmp"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// Rules is a set of changes. docs/reference/terms.md lists the differences that they remove.
type Rules int

// The rules.
const (
	OneCandidate    Rules = 1 << iota // no server runs for election before it has heard of the last candidate
	UpToDateLeaders                   // acceptors give no promise to a candidate that has missed commands
	NoHoles                           // acceptors answer for a slot only when they have all earlier ones
	NoSnapshots                       // servers keep their logs
	OneFormat                         // messages between servers are equally long, apart from their commands
	PausedTransfers                   // a leader takes no requests during a transfer, and waits until its successor has all commands
	SmallWindow                       // few commands may be uncommitted
)

const smallWindow = 64

// Change reports whether the rules apply to a protocol.
func (r Rules) Change(p lab.Protocol) bool {
	if p.Family == lab.Raft.Family {
		return r&^(UpToDateLeaders|NoHoles|PausedTransfers) != 0
	}
	return r != 0 && p.Family == lab.Paxos.Family
}

// Apply returns a protocol that follows the rules. It has no invariants, because these need the original types.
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

// gate is the environment of a server, and gets its events first.
type gate struct {
	node.Env
	rules  Rules
	server interface {
		node.Handler
		node.StatusReporter
	}
	electionTimer node.Timer
	last          *candidacy               // shared by the cluster
	cluster       map[node.ID]node.Handler // the last start of each server
	transfer      pausedTransfer
	rejection     rejection
	replies       orderedReplies
}

// around returns the handler whose events pass the gate. It keeps all other methods of the server.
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
	g.rules = 0 // a user's protocol only has the name of ours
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
	case g.rules&OneCandidate != 0 && contentOf(m).Vote:
		g.receiveVote(from, m)
	default:
		g.server.Receive(from, m)
	}
	if g.rules&NoHoles != 0 {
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

func contentOf(m node.Message) node.Content {
	if reporter, ok := m.(node.ContentReporter); ok {
		return reporter.Content()
	}
	return node.Content{}
}
