package raft

import "quorumlab/node"

// announceCommit sends the new commit index to all followers if Config.EagerCommit is enabled.
// Otherwise, followers learn the index from the next AppendEntries.

func (s *Server) announceCommit() {
	if !s.config.EagerCommit || s.role != Leader {
		return
	}
	m := node.Message(Committed{Term: s.currentTerm, Index: s.commitIndex, IndexTerm: s.log.term(s.commitIndex)})
	for i := range s.peers {
		s.env.Send(s.peers[i].id, m)
	}
}

// receiveCommitted advances commitIndex to the leader's value if the local log has the same entry
// at that index. By the Log Matching property, all preceding entries then match too.
func (s *Server) receiveCommitted(from node.ID, m Committed) {
	s.observeTerm(m.Term, from)
	if m.Term < s.currentTerm {
		return // stale message from an earlier leader
	}
	s.follow(from)
	if m.Index > s.commitIndex && s.log.matches(m.Index, m.IndexTerm) {
		s.commit(m.Index)
		s.checkRepaired()
	}
}
