package raft

import "quorumlab/node"

// With Config.EagerCommit, followers learn a new commit index at once. Otherwise it travels with
// the next AppendEntries.

func (s *Server) announceCommit() {
	if !s.config.EagerCommit || s.role != Leader {
		return
	}
	m := node.Message(Committed{Term: s.currentTerm, Index: s.commitIndex, IndexTerm: s.log.term(s.commitIndex)})
	for i := range s.peers {
		s.env.Send(s.peers[i].id, m)
	}
}

// receiveCommitted advances the commit index to the leader's, if the log holds the same
// entry there. By Log Matching, all entries before it are the same too.
func (s *Server) receiveCommitted(from node.ID, m Committed) {
	s.observeTerm(m.Term, from)
	if m.Term < s.currentTerm {
		return // from a leader of an earlier term
	}
	s.follow(from)
	if m.Index > s.commitIndex && s.log.matches(m.Index, m.IndexTerm) {
		s.commit(m.Index)
		s.checkRepaired()
	}
}
