package raft

import "time"

// Back-off (Howard et al., "Raft Refloated", 2015): if the network is slower than the timeouts,
// each election is interrupted by the next one. So servers wait longer after each attempt. Voters
// do so too. Otherwise they would time out before they hear from the winner.

// maxDoublings limits the back-off. When a partition heals after many failed elections, the
// servers should not wait for long before one of them runs again. Eight times the timeout is
// also the default limit in package paxos.
const maxDoublings = 3

// backoff counts attempts to elect a leader.
type backoff struct {
	attempts int  // the terms that the server has entered since it last knew a leader
	ran      bool // it was a candidate in one of them
	wonAfter int  // leader: the attempts until it was elected
}

func (b *backoff) countAttempt() { b.attempts++ }

func (b *backoff) reset() { *b = backoff{} }

func (b *backoff) win() { *b = backoff{wonAfter: b.attempts} }

// backedOff doubles a timeout for each attempt after the first.
func (s *Server) backedOff(timeout time.Duration, attempts int) time.Duration {
	if !s.config.CandidateBackoff {
		return timeout
	}
	return timeout << min(max(attempts-1, 0), maxDoublings)
}

// resetCandidateTimer is resetElectionTimer for a candidate, which may have a range of its own.
func (s *Server) resetCandidateTimer() {
	s.backoff.ran = s.backoff.ran || s.role == Candidate
	if !s.backoff.ran || s.config.CandidateTimeoutMax == 0 {
		s.resetElectionTimer()
		return
	}
	timeout := s.draw(s.config.CandidateTimeoutMin, s.config.CandidateTimeoutMax)
	s.env.SetTimer(ElectionTimer, s.backedOff(timeout, s.backoff.attempts))
}
