package paxos

import (
	"time"

	"quorumlab/node"
)

// A server copies one snapshot at a time, and abandons a partial copy for another server's snapshot
// if the source seems to have failed. If a chunk takes longer than the request's timeouts, however,
// two servers with different snapshots would keep replacing each other's copy. The receiver therefore
// doubles the time that it waits for the source whenever it changes the source (as elections do in
// backoff.go), and resets that timeout once it has caught up with more chosen values.
//
// These rules affect only liveness, because they merely omit or redirect requests and ignore chunks.
// The network may lose both anyway, and any server may be asked for chosen values.

// sourceWait determines how long a server waits for the source of a partial copy.
type sourceWait struct {
	timeout   time.Duration // measured from the most recent chunk; zero until the source has changed
	askedAt   time.Duration // when the last request was sent, on the server's clock
	abandoned node.ID       // source of the last abandoned copy
	isSlow    bool          // whether a chunk has arrived after its copy was abandoned
}

// These intervals are measured in leader timeouts.
const (
	// maxSourceTimeouts is the longest wait for a source. It bounds the delay if that source has failed.
	maxSourceTimeouts = 100
	// maxFastSourceTimeouts is the longest wait until a late chunk shows that a link is slow. It is below
	// learningTimeouts, so that crashed sources do not make the leader reject a new server.
	maxFastSourceTimeouts = 8
	// slowRetryTimeouts is the interval between retries on a slow link, where each retry may queue
	// another copy of the chunk.
	slowRetryTimeouts = 10
)

// isCopying reports whether the server has part of a snapshot that it still needs.
func (s *Server) isCopying() bool { return s.incoming.at > s.chosen }

// awaitsSource reports whether the server has a partial copy whose source has not timed out.
func (s *Server) awaitsSource() bool {
	since := s.env.Now() - s.incoming.extendedAt
	return s.isCopying() && since >= 0 && since < s.source.timeout
}

// prefersSource reports whether the server must wait for the source of its partial copy, rather than
// turn to the given server.
func (s *Server) prefersSource(other node.ID) bool {
	return other != s.incoming.from && s.awaitsSource()
}

// catchUpRecipient returns the server to ask after a message has shown that the given server is ahead,
// or zero if it is too early to ask. A source that is a follower sends nothing that would prompt a
// retry, so the messages of other servers must do so.
func (s *Server) catchUpRecipient(ahead node.ID) node.ID {
	if !s.prefersSource(ahead) {
		return ahead
	}
	since := s.env.Now() - s.source.askedAt
	if s.source.isSlow && since >= 0 && since < slowRetryTimeouts*s.config.LeaderTimeoutMax {
		return 0
	}
	return s.incoming.from
}

// keepsIncoming reports whether the server must ignore a different snapshot from the given server.
func (s *Server) keepsIncoming(from node.ID) bool {
	awaitsOther := s.isCopying() && s.catchingUp && s.asked != from
	return awaitsOther || s.prefersSource(from)
}

// abandonIncoming discards any partial copy in favour of a snapshot from the given server.
func (s *Server) abandonIncoming(from node.ID) {
	if s.isCopying() && from != s.incoming.from {
		unit := s.config.LeaderTimeoutMax
		limit := maxFastSourceTimeouts * unit
		if s.source.isSlow {
			limit = maxSourceTimeouts * unit
		}
		s.source.timeout = min(2*max(s.source.timeout, unit), limit)
		s.source.abandoned = s.incoming.from
	}
	s.incoming = incoming{}
}

// noteLateChunk records whether a chunk shows that the abandoned source was merely slow. A first chunk
// does not show this, because a server that has restarted sends one in response to a new ballot.
func (s *Server) noteLateChunk(from node.ID, m SnapshotChunk) {
	if from == s.source.abandoned && m.Offset > 0 && m.At != s.incoming.at {
		s.source.isSlow = true
	}
}
