package paxos

import (
	"time"

	"quorumlab/node"
)

// A request may wait at a server for the end of its phase 1. Config.RedirectUntilElected switches
// that off.

// admitEarly reports whether a request may wait here. If there has never been a leader, the request
// makes this server prepare a ballot.
func (s *Server) admitEarly() bool {
	if s.config.RedirectUntilElected {
		return false
	}
	if s.role == follower && s.expected == 0 && s.promised == 0 {
		s.startElection()
	}
	return s.role == preparing && !s.hasPreparedTooLong()
}

// expireEarlyRequests is called after each heartbeat interval of phase 1. After a whole timeout, the
// server redirects its clients, like a leader without a quorum. Otherwise, after its return, it
// would first execute old requests for which no client waits any more.
func (s *Server) expireEarlyRequests() {
	s.beats++
	if s.hasPreparedTooLong() {
		s.waiting = nil
		s.executor.Abandon(0)
	}
}

func (s *Server) hasPreparedTooLong() bool {
	return time.Duration(s.beats)*s.config.HeartbeatInterval > s.config.LeaderTimeoutMax
}

// hint returns the server to which clients are redirected, or zero.
func (s *Server) hint() node.ID {
	if s.config.RedirectUntilElected && s.expected != s.following {
		return 0
	}
	return s.expected
}
