package paxos

import "quorumlab/node"

// KeepLeader (Ongaro's dissertation §4.2.3): a server that has recently heard from a leader makes
// no promises to other proposers. Otherwise, a server that is partitioned from the leader could
// depose it repeatedly. Read leases also depend on this rule (reads.go).

// protectsLeader reports whether the server must reject a Prepare because the current leader is
// still active and did not ask for the election.
func (s *Server) protectsLeader(from node.ID, m Prepare) bool {
	// The transfer must come from the leader that this server follows. Consent from the leader of a
	// higher ballot is not enough: after a membership change, a quorum may know only the lower
	// ballot, and the lease of that ballot's leader may depend on this server.
	agreed := m.HandedOver != 0 && m.HandedOver == s.promised
	return !agreed && s.keepsLeader(from)
}

// keepsLeader reports whether the server must reject a proposer because Config.KeepLeader is set
// and another leader is still active. Unlike protectsLeader, it makes no exception for leadership
// transfers.
func (s *Server) keepsLeader(proposer node.ID) bool {
	return s.config.KeepLeader && s.hearsOtherLeader(proposer)
}

// hearsOtherLeader reports whether the server has recently heard from a leader other than proposer.
// A leader is allowed to replace its own ballot.
func (s *Server) hearsOtherLeader(proposer node.ID) bool {
	return proposer != s.promised.Server() && s.hearsLeader()
}

// hearsLeader reports whether the server is the leader or has recently heard from a leader.
func (s *Server) hearsLeader() bool {
	if s.role == leading {
		return true // with CheckQuorum, a leader that has lost its quorum steps down
	}
	now := s.env.Now()
	if now < s.heardAt {
		s.heardAt = now // the clock has jumped backwards
	}
	return s.heardLeader && now-s.heardAt < s.config.LeaderTimeoutMin
}

// protectFormerLeader makes a starting server behave as if it had just heard from a leader, since
// it may have done so right before it crashed. A server that has never promised a ballot is exempt.
// As in Raft, the rule also applies to a restarted leader.
func (s *Server) protectFormerLeader() {
	s.heardLeader = s.promised != 0
	s.heardAt = s.env.Now()
	if owner := s.promised.Server(); owner != s.env.ID() {
		s.expected = owner // that leader may still be alive
	}
}

// refuseRival rejects a Prepare from a competing proposer, even if its ballot is higher than the
// promised ballot.
func (s *Server) refuseRival(from node.ID, m Prepare) {
	s.refuse(from, m.Ballot)
	if m.First <= s.chosen { // the proposer may not know that it was removed from the cluster
		s.env.Send(from, Known{Chosen: s.chosen})
	}
}
