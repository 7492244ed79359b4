package paxos

import "quorumlab/node"

// With Config.EagerCommit, followers learn at once which slots are chosen. Otherwise that travels
// with the next Accept or Heartbeat.

func (s *Server) announceCommit() {
	if s.config.EagerCommit {
		s.broadcast(Decision{Ballot: s.ballot, Chosen: s.chosen})
	}
}

// receiveDecision handles a leader's message that slots are chosen.
func (s *Server) receiveDecision(from node.ID, m Decision) {
	if m.Ballot < s.promised {
		s.refuse(from, m.Ballot)
		return
	}
	if s.follow(from, m.Ballot) {
		s.hearChosen(from, m.Chosen)
	}
}
