package raft

import "quorumlab/node"

// Disconnected implements node.DisconnectHandler. A closed connection to the leader suggests that
// its process has exited, so the follower cuts its election timeout short and stops rejecting
// candidates. The remaining delay is random, because all followers notice the disconnection at the
// same time. If the leader is in fact alive, the other followers still hear from it and withhold
// their votes. With [ReadLease], the hint is ignored, because leases depend on the full timeout.
func (s *Server) Disconnected(peer node.ID) {
	if s.role != Follower || peer != s.leader || s.config.Reads == ReadLease {
		return
	}
	s.heardAt = s.env.Now() - s.config.ElectionTimeoutMin
	s.env.SetTimer(ElectionTimer, s.draw(0, s.config.HeartbeatInterval))
}
