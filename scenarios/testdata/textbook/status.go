package textbook

import "quorumlab/node"

// Leads lets faults find the leader.
func (s *Server) Leads() (uint64, bool) { return s.term, s.role == node.LeaderRole }

// Status says that the log has the entries from First to Last. Without snapshots, First is 1.
func (s *Server) Status() node.Status {
	return node.Status{Role: s.role, Term: s.term, First: s.base + 1, Last: s.last(), Committed: s.commit, Applied: s.applied}
}

// LogEntry returns one of these entries.
func (s *Server) LogEntry(index uint64) node.LogEntry {
	e := s.entry(index)
	return node.LogEntry{Term: e.Term, Command: string(e.Request.Command)}
}

// Content says that this message asks for a vote.
func (RequestVote) Content() node.Content { return node.Content{Candidacy: true} }

// Votes says whether this message grants one.
func (m RequestVoteReply) Votes() bool { return m.Granted }
