package raft

import "quorumlab/node"

// Disconnected implements node.DisconnectHandler. If the leader's process has probably
// ended, this server neither waits for the election timeout nor refuses its vote to a
// candidate. The delay is random, because the other followers notice it at the same time.
// If the leader is alive, the others still hear from it and refuse their votes. A leader
// with leases relies on the timeouts, so this server then ignores the hint.
func (s *Server) Disconnected(peer node.ID) {
	if s.role != Follower || peer != s.leader || s.config.Reads == ReadLease {
		return
	}
	s.heardAt = s.env.Now() - s.config.ElectionTimeoutMin
	s.env.SetTimer(ElectionTimer, s.draw(0, s.config.HeartbeatInterval))
}
