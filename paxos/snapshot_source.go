package paxos

import "quorumlab/node"

// A server copies one snapshot at a time, and abandons a partial copy for another server's snapshot
// if the source seems to have failed. If a chunk takes longer than the request's timeouts, however,
// two servers with different snapshots would keep replacing each other's copy. The receiver therefore
// doubles the time that it waits for the source whenever it changes the source (as elections do in
// backoff.go), and resets that timeout once it has caught up with more chosen values.
//
// These rules affect only liveness, because they merely omit requests and ignore chunks, and the
// network may lose both anyway.

// maxSourceTimeouts is the longest time for which a server waits for the source of a partial copy,
// in leader timeouts. It bounds the delay if that source has really failed.
const maxSourceTimeouts = 100

// isCopying reports whether the server has part of a snapshot that it still needs.
func (s *Server) isCopying() bool { return s.incoming.at > s.chosen }

// prefersSource reports whether the server must wait for the source of its partial copy, rather than
// turn to the given server.
func (s *Server) prefersSource(other node.ID) bool {
	if !s.isCopying() || other == s.incoming.from {
		return false
	}
	since := s.env.Now() - s.incoming.extendedAt
	return since >= 0 && since < s.sourceTimeout
}

// keepsIncoming reports whether the server must ignore a different snapshot from the given server.
func (s *Server) keepsIncoming(from node.ID) bool {
	awaitsOther := s.isCopying() && s.catchingUp && s.asked != from
	return awaitsOther || s.prefersSource(from)
}

// abandonIncoming discards any partial copy in favour of a snapshot from the given server.
func (s *Server) abandonIncoming(from node.ID) {
	if s.isCopying() && from != s.incoming.from {
		timeout := s.config.LeaderTimeoutMax
		s.sourceTimeout = min(2*max(s.sourceTimeout, timeout), maxSourceTimeouts*timeout)
	}
	s.incoming = incoming{}
}
