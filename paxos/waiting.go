package paxos

import (
	"time"

	"quorumlab/node"
)

// A server can queue client requests while it runs phase 1, instead of redirecting them.
// Config.RedirectUntilElected disables this.

// admitEarly reports whether a request may be queued although this server is not yet the leader. If
// the server has never seen a leader or a ballot, the request makes it start phase 1.
func (s *Server) admitEarly() bool {
	if s.config.RedirectUntilElected {
		return false
	}
	if s.role == follower && s.expected == 0 && s.promised == 0 {
		s.startElection()
	}
	return s.role == preparing && !s.hasPreparedTooLong()
}

// expireEarlyRequests is called once per heartbeat interval during phase 1. After a full leader
// timeout, the server drops the queued requests and redirects their clients, like a leader that has
// lost its quorum. Otherwise, once it was reconnected, it would first execute stale requests that
// no client was still waiting for.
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
