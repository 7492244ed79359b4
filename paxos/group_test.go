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
func (s *group) pass(from node.ID, to ...node.ID) {
	outbox := s.servers[from].outbox
	s.servers[from].outbox = nil
	for _, m := range outbox {
		for _, id := range to {
			if m.to == id {
				s.servers[id].receive(from, m.message)
			}
		}
	}
}

// exchange delivers a server's messages to others, and their answers.
func (s *group) exchange(from node.ID, with ...node.ID) {
	for _, id := range with {
		s.servers[id].outbox = nil
	}
	s.pass(from, with...)
	for _, id := range with {
		s.pass(id, from)
	}
}

// elect makes a server prepare a ballot with the promises of others, and propose the
// inherited values.
func (s *group) elect(leader node.ID, by ...node.ID) {
	for _, id := range by {
		s.servers[id].clock += s.servers[id].config.LeaderTimeoutMin // it no longer protects another leader
	}
	l := s.servers[leader]
	l.expire(LeaderTimer)
	for range 3 {
		s.exchange(leader, by...)
	}
	require.Equal(s.t, leading, l.server.role)
}

// flush makes a leader propose the waiting requests, and delivers the answers.
func (s *group) flush(leader node.ID, with ...node.ID) {
	if l := s.servers[leader]; l.server.flushing {
		l.expire(FlushTimer)
	}
	s.exchange(leader, with...)
}

// serve makes a leader have a request chosen.
func (s *group) serve(leader node.ID, r rsm.Request, with ...node.ID) {
	s.servers[leader].receive(99, r)
	s.flush(leader, with...)
	chosen := s.servers[leader].server.At(s.chosen(leader))
	require.Equal(s.t, r.Client, chosen.Request.Client)
}

// chosen returns up to which slot a server knows the chosen values.
func (s *group) chosen(id node.ID) Slot { return s.servers[id].server.Chosen() }

// beat fires a leader's heartbeat timer.
func (s *group) beat(leader node.ID, to ...node.ID) {
	s.servers[leader].expire(HeartbeatTimer)
	for range 4 {
		s.exchange(leader, to...)
	}
}
