package paxos

import "quorumlab/node"

// KeepLeader (Ongaro's dissertation §4.2.3): a server that hears from a leader promises nothing to
// others. Otherwise, a server that can't hear the leader could depose it again and again for no
// reason. Leases rely on this too (reads.go).

// protectsLeader reports whether the server must refuse a proposer, because it hears from a leader
// that has not agreed to the election.
func (s *Server) protectsLeader(from node.ID, m Prepare) bool {
	// The leader that this server follows must have agreed. The leader of a higher ballot can't
	// speak for it: after a membership change, a quorum may only know the lower ballot, and this
	// server may support its lease.
	agreed := m.HandedOver != 0 && m.HandedOver == s.promised
	return !agreed && s.keepsLeader(from)
}

// keepsLeader is protectsLeader for a ballot to which no leader has agreed.
func (s *Server) keepsLeader(proposer node.ID) bool {
	return s.config.KeepLeader && s.hearsOtherLeader(proposer)
}

// hearsOtherLeader reports whether the server hears from a leader that is not this proposer. A
// leader needs no protection from itself.
func (s *Server) hearsOtherLeader(proposer node.ID) bool {
	return proposer != s.promised.Server() && s.hearsLeader()
}

// hearsLeader reports whether the server has recently heard from a leader, or is one.
func (s *Server) hearsLeader() bool {
	if s.role == leading {
		return true // CheckQuorum ends this if the leader has no quorum
	}
	now := s.env.Now()
	if now < s.heardAt {
		s.heardAt = now // the clock was set back
	}
	return s.heardLeader && now-s.heardAt < s.config.LeaderTimeoutMin
}

// protectFormerLeader is called at the start. The server may have heard from a leader just before
// it crashed, unless it has never promised anything. As in Raft, a former leader waits too.
func (s *Server) protectFormerLeader() {
	s.heardLeader = s.promised != 0
	s.heardAt = s.env.Now()
	if owner := s.promised.Server(); owner != s.env.ID() {
		s.expected = owner // it may still be alive
	}
}

// refuseRival refuses a Prepare although its ballot may be higher than the promise.
func (s *Server) refuseRival(from node.ID, m Prepare) {
	s.refuse(from, m.Ballot)
	if m.First <= s.chosen { // the proposer may not know that it was removed from the cluster
		s.env.Send(from, Known{Chosen: s.chosen})
	}
}
