package raft

import (
	"quorumlab/node"
	"quorumlab/rsm"
)

// ForceMembership handles a membership change like Receive, but the leader doesn't check
// whether it is allowed, and new servers count at once. It is for examples of what the rules
// prevent. Invariants ignores this step, as if the server had read its log from its disk.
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
