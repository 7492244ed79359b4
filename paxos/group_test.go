package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// group is a group of servers whose messages the test delivers, with Invariants.
type group struct {
	t       testing.TB
	servers map[node.ID]*lone
	judge   *Invariants
}

// newGroup starts servers with the given settings. Not all of them have to be initial
// members.
func newGroup(t testing.TB, config Config, ids ...node.ID) *group {
	s := &group{t: t, servers: make(map[node.ID]*lone), judge: NewInvariants()}
	for _, id := range ids {
		l := newLone(t, id, config)
		l.watch = func() { require.NoError(t, s.judge.Check(id, l.server)) }
		s.servers[id] = l
		l.start()
		l.sync()
	}
	return s
}

// pass delivers all messages that one server has sent to the given others, in order,
// and drops the rest.
func (g *group) pass(from node.ID, to ...node.ID) {
	outbox := g.servers[from].outbox
	g.servers[from].outbox = nil
	for _, m := range outbox {
		for _, id := range to {
			if m.to == id {
				g.servers[id].receive(from, m.message)
			}
		}
	}
}

// exchange delivers a server's messages to others, and their answers.
func (g *group) exchange(from node.ID, with ...node.ID) {
	for _, id := range with {
		g.servers[id].outbox = nil
	}
	g.pass(from, with...)
	for _, id := range with {
		g.pass(id, from)
	}
}

// elect makes a server prepare a ballot with the promises of others, and propose the
// inherited values.
func (g *group) elect(leader node.ID, by ...node.ID) {
	for _, id := range by {
		g.servers[id].clock += g.servers[id].config.LeaderTimeoutMin // it no longer protects another leader
	}
	l := g.servers[leader]
	l.expire(LeaderTimer)
	for range 3 {
		g.exchange(leader, by...)
	}
	require.Equal(g.t, leading, l.server.role)
}

// flush makes a leader propose the waiting requests, and delivers the answers.
func (g *group) flush(leader node.ID, with ...node.ID) {
	if l := g.servers[leader]; l.server.flushing {
		l.expire(FlushTimer)
	}
	g.exchange(leader, with...)
}

// serve makes a leader have a request chosen.
func (g *group) serve(leader node.ID, r rsm.Request, with ...node.ID) {
	g.servers[leader].receive(99, r)
	g.flush(leader, with...)
	chosen := g.servers[leader].server.At(g.chosen(leader))
	require.Equal(g.t, r.Client, chosen.Request.Client)
}

// chosen returns up to which slot a server knows the chosen values.
func (g *group) chosen(id node.ID) Slot { return g.servers[id].server.Chosen() }

// beat fires a leader's heartbeat timer.
func (g *group) beat(leader node.ID, to ...node.ID) {
	g.servers[leader].expire(HeartbeatTimer)
	for range 4 {
		g.exchange(leader, to...)
	}
}
