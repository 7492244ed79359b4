package paxos

import "cmp"

// CheckQuorum: a leader that does not hear from a quorum for an election timeout steps down
// (Ongaro's dissertation §6.2). It can't get anything chosen, so its clients would wait in vain, and
// its heartbeats might keep some followers from electing a better leader.

// startQuorumChecks begins the checks of a new leader. For the first one, its election counts.
func (s *Server) startQuorumChecks() {
	if s.config.CheckQuorum {
		s.resetQuorumTimer()
	}
}

func (s *Server) resetQuorumTimer() {
	timeout := cmp.Or(s.config.QuorumTimeout, s.config.LeaderTimeoutMax)
	s.env.SetTimer(QuorumTimer, s.backedOff(timeout, s.backoff.wonAfter-1))
}

// checkQuorum steps down unless the leader has heard from a quorum since the last check.
func (s *Server) checkQuorum() {
	const election = 1
	answers := election + s.heartbeats.confirmed + uint64(s.chosen)
	if answers == s.checked {
		s.env.Note(SteppedDown{Ballot: s.ballot})
		s.env.Note(QuorumLost)
		s.becomeFollower(0)
		return
	}
	s.checked = answers
	s.resetQuorumTimer()
}
