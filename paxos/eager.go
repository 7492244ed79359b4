package paxos

import "quorumlab/node"

// announceCommit tells all followers which slots are chosen if Config.EagerCommit is enabled.
// Otherwise, followers find out from the next Accept or Heartbeat.

func (s *Server) announceCommit() {
	if s.config.EagerCommit {
		s.broadcast(Decision{Ballot: s.ballot, Chosen: s.chosen})
	}
}

// receiveDecision handles the leader's announcement of newly chosen slots.
func (s *Server) receiveDecision(from node.ID, m Decision) {
	if m.Ballot < s.promised {
		s.refuse(from, m.Ballot)
		return
	}
	if s.follow(from, m.Ballot) {
		s.hearChosen(from, m.Chosen)
	}
}
