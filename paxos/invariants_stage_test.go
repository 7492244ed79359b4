package paxos

import (
	"quorumlab/node"
	"quorumlab/rsm"
)

// stage shows Invariants servers in states that the protocol would not reach. They have
// no log, so everything that they hold counts as durable.
type stage struct {
	judge   *Invariants
	config  Config
	servers map[node.ID]*Server
	err     error
}

func newStage() *stage {
	g := &stage{
		judge: NewInvariants(), config: DefaultConfig([]node.ID{1, 2, 3}), servers: make(map[node.ID]*Server),
	}
	g.config.KeepLeader = false // no time passes here, so no server would promise anything
	return g
}

// event changes one of three servers and checks it.
func (st *stage) event(id node.ID, happens func(s *Server)) {
	s := st.servers[id]
	if s == nil {
		s = &Server{config: st.config, env: &lone{id: id}}
		s.memberships = []membership{{Membership: Membership{From: 1, Servers: st.config.Servers}}}
		s.ceiling = 100_000
		st.servers[id] = s
	}
	s.slots.beginCall()
	happens(s)
	if st.err == nil {
		st.err = st.judge.Check(id, s)
	}
}

// lease makes a server the leader with the promises of two of three servers, and with a
// lease if leases are on.
func (st *stage) lease(id node.ID, ballot Ballot) {
	other := id%3 + 1
	st.event(other, func(s *Server) { s.promised = ballot })
	st.event(id, func(s *Server) {
		s.promised, s.ballot, s.role, s.preparedTo = ballot, ballot, leading, allSlots
		s.heartbeats.round = 1
	})
	st.event(id, func(s *Server) { s.heartbeats.confirmed, s.heartbeats.leased = 1, true })
}

// accept makes servers accept a client's request.
func (st *stage) accept(slot Slot, b Ballot, client rsm.ClientID, ids ...node.ID) {
	for _, id := range ids {
		st.event(id, func(s *Server) {
			s.promised = max(s.promised, b)
			s.slots.set(Proposal{slot, b, request(client)})
		})
	}
}

// loseAcceptance makes a server accept a value and lose it to damage that it notices.
func (st *stage) loseAcceptance(id node.ID) {
	st.accept(1, b(1, 1), 5, id)
	delete(st.servers, id)
	st.event(id, func(s *Server) { s.promised, s.damaged = b(1, 1), true })
}

// stopElsewhere makes servers 2 and 3 choose the next members. Server 1, the leader of
// a lower ballot, doesn't learn of it.
func (st *stage) stopElsewhere() {
	st.config.Reconfiguration = ByStop
	for _, id := range []node.ID{1, 2, 3} {
		st.event(id, func(s *Server) { s.promised = b(1, 1) })
	}
	st.accept(1, b(2, 2), 5, 2, 3)
	for _, id := range []node.ID{2, 3} {
		st.event(id, func(s *Server) { s.slots.set(stopIn(2, b(2, 2), 4, 5)) })
	}
}
