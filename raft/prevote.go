package raft

import "quorumlab/node"

// PreVote (dissertation §9.6): a server starts a new term only if it could win the election.
// Without this check, a partitioned server would rejoin with the highest term and depose a healthy
// leader.

// startPreVote asks the other servers whether they would vote for this server. It changes neither
// the term nor the vote, so there is no need to wait for a sync.
func (s *Server) startPreVote() {
	s.becomeCandidate(PreCandidate)
	s.resetCandidateTimer()
	s.requestPreVotes()
	s.countPreVotes() // a single-server cluster needs no responses
}

func (s *Server) requestPreVotes() {
	request := node.Message(PreVote{Term: s.currentTerm + 1, LastLogIndex: s.log.lastIndex(), LastLogTerm: s.log.lastTerm()})
	for i := range s.peers {
		if p := &s.peers[i]; !p.granted {
			s.env.Send(p.id, request)
		}
	}
}

// receivePreVote tells the sender whether this server would vote for it. The pre-vote is denied if
// this server has recently heard from a leader.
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
		return // pre-vote denied, or stale response to an earlier request
	}
	p.granted = true
	s.countPreVotes()
}

func (s *Server) countPreVotes() {
	if s.majorityGranted(true) {
		s.startElection(false)
	}
}
