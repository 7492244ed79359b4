package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// group is a set of servers whose messages the test delivers explicitly. Invariants checks the
// servers after every event.
type group struct {
	t       testing.TB
	servers map[node.ID]*fixture
	checker *Invariants
}

// newGroup starts servers with the given settings. Not all of them have to be initial
// members.
func newGroup(t testing.TB, config Config, ids ...node.ID) *group {
	s := &group{t: t, servers: make(map[node.ID]*fixture), checker: NewInvariants()}
	for _, id := range ids {
		l := newFixture(t, id, config)
		l.watch = func() { require.NoError(t, s.checker.Check(id, l.server)) }
		s.servers[id] = l
		l.start()
		l.sync()
	}
	return s
}

// pass delivers a server's pending messages to the given recipients, in order, and drops its
// messages to all other servers.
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

// exchange delivers a server's pending messages to the given peers, and then delivers their
// replies.
func (g *group) exchange(from node.ID, with ...node.ID) {
	for _, id := range with {
		g.servers[id].outbox = nil
	}
	g.pass(from, with...)
	for _, id := range with {
		g.pass(id, from)
	}
}

// elect makes a server the leader with promises from the given servers, and lets it propose the
// values that it inherits.
func (g *group) elect(leader node.ID, by ...node.ID) {
	for _, id := range by {
		g.servers[id].clock += g.servers[id].config.LeaderTimeoutMin // so that KeepLeader no longer rejects new ballots
	}
	l := g.servers[leader]
	l.expire(LeaderTimer)
	for range 3 {
		g.exchange(leader, by...)
	}
	require.Equal(g.t, leading, l.server.role)
}

// flush makes a leader propose its pending requests to the given peers, and delivers their replies.
func (g *group) flush(leader node.ID, with ...node.ID) {
	if l := g.servers[leader]; l.server.flushing {
		l.expire(FlushTimer)
	}
	g.exchange(leader, with...)
}

// serve submits a request to a leader, and requires it to be chosen with the given peers.
func (g *group) serve(leader node.ID, r rsm.Request, with ...node.ID) {
	g.servers[leader].receive(99, r)
	g.flush(leader, with...)
	chosen := g.servers[leader].server.At(g.chosen(leader))
	require.Equal(g.t, r.Client, chosen.Request.Client)
}

// chosen returns the highest slot up to which a server knows all chosen values.
func (g *group) chosen(id node.ID) Slot { return g.servers[id].server.Chosen() }

// beat fires a leader's heartbeat timer, and exchanges the resulting messages with the given peers.
func (g *group) beat(leader node.ID, to ...node.ID) {
	g.servers[leader].expire(HeartbeatTimer)
	for range 4 {
		g.exchange(leader, to...)
	}
}
