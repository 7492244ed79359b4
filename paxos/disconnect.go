package paxos

import (
	"quorumlab/node"
)

// Disconnected implements node.DisconnectHandler. A closed connection to the leader suggests that
// its process has exited, so the follower cuts its leader timeout short and stops rejecting other
// proposers. The remaining delay is random, because all followers notice the disconnection at the
// same time. If the leader is in fact alive, the other followers still hear from it and withhold
// their promises. With [ReadLease], the hint is ignored, because leases depend on the full timeout.
func (s *Server) Disconnected(peer node.ID) {
	if s.role != follower || peer != s.expected || s.config.Reads == ReadLease {
		return
	}
	s.heardLeader = false
	s.env.SetTimer(LeaderTimer, s.env.Rand().N(s.config.HeartbeatInterval))
}
