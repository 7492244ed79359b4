package paxos

import (
	"slices"

	"quorumlab/node"
)

// TieOrder: competing proposers in an election normally choose the same round, so the server with
// the highest ID has the highest ballot. To let a different server win, each election is given one
// round per server in Config.TieOrder. With three servers, for example, the first election uses
// rounds 1 to 3, and the second uses rounds 4 to 6.

// roundsPerElection returns how many consecutive ballot rounds count as one election: one for each
// server in Config.TieOrder, or a single round if it is empty.
func (s *Server) roundsPerElection() uint64 { return uint64(max(len(s.config.TieOrder), 1)) }

// rank returns a server's position in Config.TieOrder, or zero if it is not listed. The higher rank
// wins a tie.
func (s *Server) rank(server node.ID) uint64 {
	return uint64(max(slices.Index(s.config.TieOrder, server), 0))
}

// electionOf returns the number of the election to which a ballot belongs.
func (s *Server) electionOf(b Ballot) uint64 {
	return (b.Round() + s.roundsPerElection() - 1) / s.roundsPerElection()
}

// skipRounds raises the server's new ballot to the round that Config.TieOrder reserves for this
// server, so that the preferred server wins among simultaneous proposers. This is safe, because a
// proposer may choose any higher ballot.
func (s *Server) skipRounds() {
	outbid := s.ballot - ballotsPerRound
	round := s.electionOf(outbid)*s.roundsPerElection() + 1 + s.rank(s.env.ID())
	s.ballot += Ballot(round-s.ballot.Round()) * ballotsPerRound
}
