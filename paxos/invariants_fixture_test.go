package paxos

import (
	"quorumlab/node"
	"quorumlab/rsm"
)

// manualCluster lets a test put servers into states that the protocol would never reach, in
// order to exercise Invariants. The servers have no write-ahead log, so all their state is
// treated as durable.
type manualCluster struct {
	checker *Invariants
	config  Config
	servers map[node.ID]*Server
	err     error
}

func newManualCluster() *manualCluster {
	g := &manualCluster{
		checker: NewInvariants(), config: DefaultConfig([]node.ID{1, 2, 3}), servers: make(map[node.ID]*Server),
	}
	g.config.KeepLeader = false // the clock never advances, so KeepLeader would forbid every promise
	return g
}

// event applies a change to a server, which it creates if necessary, and then checks the
// invariants.
func (st *manualCluster) event(id node.ID, happens func(s *Server)) {
	s := st.servers[id]
	if s == nil {
		s = &Server{config: st.config, env: &fixture{id: id}}
		s.memberships = []membership{{Membership: Membership{From: 1, Servers: st.config.Servers}}}
		s.ceiling = 100_000
		st.servers[id] = s
	}
	s.slots.beginCall()
	happens(s)
	if st.err == nil {
		st.err = st.checker.Check(id, s)
	}
}

// lease makes a server the leader with promises from two of the three servers. It also holds a
// lease if lease reads are enabled.
func (st *manualCluster) lease(id node.ID, ballot Ballot) {
	other := id%3 + 1
	st.event(other, func(s *Server) { s.promised = ballot })
	st.event(id, func(s *Server) {
		s.promised, s.ballot, s.role, s.preparedTo = ballot, ballot, leading, allSlots
		s.heartbeats.round = 1
	})
	st.event(id, func(s *Server) { s.heartbeats.confirmed, s.heartbeats.leased = 1, true })
}

// accept makes servers accept a client's request.
func (st *manualCluster) accept(slot Slot, b Ballot, client rsm.ClientID, ids ...node.ID) {
	for _, id := range ids {
		st.event(id, func(s *Server) {
			s.promised = max(s.promised, b)
			s.slots.set(Proposal{slot, b, request(client)})
		})
	}
}

// loseAcceptance makes a server accept a value, and then lose it to corruption that the server
// detects.
func (st *manualCluster) loseAcceptance(id node.ID) {
	st.accept(1, b(1, 1), 5, id)
	delete(st.servers, id)
	st.event(id, func(s *Server) { s.promised, s.damaged = b(1, 1), true })
}

// stopElsewhere makes servers 2 and 3 choose a stop command without the knowledge of server 1,
// which leads a lower ballot.
func (st *manualCluster) stopElsewhere() {
	st.config.Reconfiguration = ByStop
	for _, id := range []node.ID{1, 2, 3} {
		st.event(id, func(s *Server) { s.promised = b(1, 1) })
	}
	st.accept(1, b(2, 2), 5, 2, 3)
	for _, id := range []node.ID{2, 3} {
		st.event(id, func(s *Server) { s.slots.set(stopIn(2, b(2, 2), 4, 5)) })
	}
}
