package raft

import (
	"quorumlab/node"
	"quorumlab/rsm"
)

// ForceMembership is like Receive for a membership change, but the leader skips its safety checks,
// and new servers become voters immediately. It exists to demonstrate the failures that those
// checks prevent. [Invariants] does not check this step, and treats the resulting log as if the
// server had read it from disk.
func (s *Server) ForceMembership(from node.ID, m rsm.ChangeMembership) {
	if s.role != Leader {
		s.Receive(from, m)
		return
	}
	s.change = &membership{admin: from, request: m}
	s.propose()
	s.journal.flush()
	s.forced++
}
