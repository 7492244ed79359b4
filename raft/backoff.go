package raft

import "time"

// Election backoff (Howard et al., "Raft Refloated", 2015): if network latency exceeds the election
// timeout, each election is interrupted by the next. Servers therefore increase their timeouts
// after each failed election. Voters must back off too, or they would time out before hearing from
// the winner.

// maxDoublings caps the backoff, so that a new election starts soon after a long network partition
// heals. The resulting factor of eight matches the default limit in package paxos.
const maxDoublings = 3

// backoff counts election attempts, which determine how much the timeouts are increased.
type backoff struct {
	attempts int  // number of terms entered since the server last knew of a leader
	ran      bool // whether the server was a candidate in any of those terms
	wonAfter int  // leader only: the value of attempts when the server was elected
}

func (b *backoff) countAttempt() { b.attempts++ }

func (b *backoff) reset() { *b = backoff{} }

func (b *backoff) win() { *b = backoff{wonAfter: b.attempts} }

// backedOff returns timeout, doubled for each attempt after the first, up to maxDoublings times. It
// returns timeout unchanged if Config.CandidateBackoff is disabled.
func (s *Server) backedOff(timeout time.Duration, attempts int) time.Duration {
	if !s.config.CandidateBackoff {
		return timeout
	}
	return timeout << min(max(attempts-1, 0), maxDoublings)
}

// resetCandidateTimer is like resetElectionTimer, but uses the separate candidate timeout range, if
// one is configured, once the server has been a candidate.
func (s *Server) resetCandidateTimer() {
	s.backoff.ran = s.backoff.ran || s.role == Candidate
	if !s.backoff.ran || s.config.CandidateTimeoutMax == 0 {
		s.resetElectionTimer()
		return
	}
	timeout := s.draw(s.config.CandidateTimeoutMin, s.config.CandidateTimeoutMax)
	s.env.SetTimer(ElectionTimer, s.backedOff(timeout, s.backoff.attempts))
}
