package paxos

import (
	"time"

	"quorumlab/node"
)

// Disconnected implements node.DisconnectHandler. If the leader's process has probably
// ended, this server neither waits for the leader timeout nor refuses a promise to others.
// The delay is random, because the other servers notice it at the same time. If the leader
// is alive, the others still hear from it and refuse their promises. A leader with leases
// relies on the timeouts, so this server then ignores the hint.
func (s *Server) Disconnected(peer node.ID) {
	if s.role != follower || peer != s.expected || s.config.Reads == ReadLease {
		return
	}
	s.heardLeader = false
	s.env.SetTimer(LeaderTimer, time.Duration(s.env.Rand().Int64N(int64(s.config.HeartbeatInterval))))
}
