package raft

import "cmp"

// CheckQuorum: a leader that does not hear from a majority for an election timeout
// steps down (dissertation §6.2). It can't commit anything, so its clients would wait
// in vain, and its heartbeats might keep some followers from electing a better leader.
// In return, servers that hear from a leader ignore the candidates of other servers
// (dissertation §4.2.3).

// startQuorumChecks begins the checks of a new leader. For the first one, its election counts.
func (s *Server) startQuorumChecks() {
	for i := range s.peers {
		s.peers[i].active = true
	}
	if s.config.CheckQuorum {
		s.resetQuorumTimer()
	}
}

func (s *Server) resetQuorumTimer() {
	timeout := cmp.Or(s.config.QuorumTimeout, s.config.ElectionTimeoutMax)
	s.env.SetTimer(QuorumTimer, s.backedOff(timeout, s.backoff.wonAfter-1))
}

// checkQuorum steps down unless the leader has heard from a majority since the last
// check.
func (s *Server) checkQuorum() {
	heard := s.reached(1, func(p *peer) uint64 {
		if p.active {
			return 1
		}
		return 0
	})
	if heard == 0 {
		s.leader = 0
		s.env.Note(MarkLeaderWithoutQuorum)
		s.becomeFollower(s.currentTerm)
		return
	}
	for i := range s.peers {
		s.peers[i].active = false
	}
	s.resetQuorumTimer()
}

// heardLeader reports whether the server has heard from a leader within the shortest
// election timeout. No other server that hears from the leader can have timed out yet.
// If the clock was set back, the time since then is unknown. It is then counted from
// now, because a leader may rely on it for its lease (reads.go).
func (s *Server) heardLeader() bool {
	now := s.env.Now()
	s.heardAt = min(s.heardAt, now)
	return now-s.heardAt < s.config.ElectionTimeoutMin
}

// hearsLeader reports whether the server has recently heard from a leader, or is one.
func (s *Server) hearsLeader() bool { return s.role == Leader || s.heardLeader() }

// protectsLeader reports whether the server must ignore a candidate, because it hears from a
// leader that has not agreed to the election.
func (s *Server) protectsLeader(m RequestVote) bool {
	return s.config.CheckQuorum && s.hearsLeader() && !m.Transfer
}

// protectFormerLeader is called at the start. The server may have heard from a leader just before
// it crashed, unless it has never been in a term.
func (s *Server) protectFormerLeader() {
	s.heardAt = s.env.Now()
	if s.currentTerm == 0 {
		s.heardAt -= s.config.ElectionTimeoutMin
	}
}
