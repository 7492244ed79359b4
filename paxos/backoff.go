package paxos

import "time"

// Election backoff (Chandra and Toueg, "Unreliable Failure Detectors for Reliable Distributed
// Systems", JACM 1996): if network latency exceeds the leader timeout, each election is interrupted
// by the next. Servers therefore increase their timeouts after each failed election. Acceptors must
// back off too, or they would time out before hearing from the winner.

// backoff counts election attempts, which determine how much the timeouts are increased.
type backoff struct {
	attempts int // number of elections joined since the server last knew of a leader
	wonAfter int // leader only: the number of elections that the server had joined in a row when it won
}

func (b *backoff) countAttempt() { b.attempts++ }

func (b *backoff) reset() { *b = backoff{} }

func (b *backoff) win() { *b = backoff{wonAfter: b.attempts} }

// backedOff returns timeout, doubled for each attempt after the first, up to a factor of
// Config.MaxPatience.
func (s *Server) backedOff(timeout time.Duration, attempts int) time.Duration {
	const enough = 10 // 1<<10 exceeds any valid MaxPatience
	factor := 1 << min(max(attempts-1, 0), enough)
	return timeout * time.Duration(min(factor, s.config.MaxPatience))
}
