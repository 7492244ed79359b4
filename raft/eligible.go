package raft

// In the paper, any server may run for election. Here, damaged and removed servers may not.

// mayRunForElection reports whether the server may become a candidate. A server that may have
// lost entries must not. A server that was removed should not, unless its removal is
// not yet committed: then it may be the only one that has the entry (dissertation
// §4.2.2).
func (s *Server) mayRunForElection() bool {
	return !s.loss.any() && (s.votes.any() || s.configuration().index > s.commitIndex)
}

// skipElection handles the election timeout of a server that may not run.
func (s *Server) skipElection() {
	s.leader = 0
	s.resetElectionTimer()
	if s.loss.any() {
		s.env.Note(MarkUnrepaired)
	}
}
