package raft

import "quorumlab/node"

// PreVote (dissertation §9.6): a server that can't win doesn't start a new term.
// Otherwise, a server that was cut off would return with the highest term and depose a
// working leader.

// startPreVote asks the others whether they would vote for this server. It doesn't
// change the term or vote, so nothing must be durable first.
func (s *Server) startPreVote() {
	s.becomeCandidate(PreCandidate)
	s.resetCandidateTimer()
	s.requestPreVotes()
	s.countPreVotes() // for a cluster of one server
}

func (s *Server) requestPreVotes() {
	request := node.Message(PreVote{Term: s.currentTerm + 1, LastLogIndex: s.log.lastIndex(), LastLogTerm: s.log.lastTerm()})
	for i := range s.peers {
		if p := &s.peers[i]; !p.granted {
			s.env.Send(p.id, request)
		}
	}
}

// receivePreVote reports whether this server would vote for the sender. It would not
// while it hears from a leader.
func (s *Server) receivePreVote(from node.ID, m PreVote) {
	granted := m.Term > s.currentTerm && s.log.candidateIsUpToDate(m.LastLogIndex, m.LastLogTerm) && !s.loss.any() &&
		!s.hearsLeader()
	s.env.Send(from, PreVoteReply{Term: m.Term, Granted: granted, VoterTerm: s.currentTerm})
}

func (s *Server) receivePreVoteReply(from node.ID, m PreVoteReply) {
	if !m.Granted {
		s.observeTerm(m.VoterTerm, 0)
	}
	p := s.peer(from)
	if p == nil || s.role != PreCandidate || m.Term != s.currentTerm+1 || !m.Granted {
		return // refused, or an answer to an earlier question
	}
	p.granted = true
	s.countPreVotes()
}

func (s *Server) countPreVotes() {
	if s.majorityGranted(true) {
		s.startElection(false)
	}
}
