package raft

import (
	"fmt"

	"quorumlab/node"
)

// A server stops rather than act against a property of Figure 3. Unlike Invariants, these checks
// also run on real machines.

// assertNotLeader is called for a message from the leader of currentTerm.
func (s *Server) assertNotLeader(leader node.ID) {
	if s.role == Leader {
		panic(&node.Violation{
			Invariant: "Election Safety",
			Detail:    fmt.Sprintf("servers %d and %d both lead term %d", s.env.ID(), leader, s.currentTerm),
		})
	}
}

// assertUncommitted is called before the entry at an index is replaced.
func (s *Server) assertUncommitted(index Index, replacement Entry) {
	if index <= s.commitIndex {
		panic(&node.Violation{
			Invariant: "State Machine Safety",
			Detail:    fmt.Sprintf("the new entry %v would replace the committed entry at index %d, which is of term %d", replacement, index, s.log.term(index)),
		})
	}
}
