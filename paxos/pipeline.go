package paxos

import (
	"slices"

	"quorumlab/node"
)

// Pipelining and parallel writes: the leader waits neither for answers nor for its own disk.

// startPipeline assumes that all acceptors keep up. Otherwise they would be sent nothing.
func (s *Server) startPipeline() { s.reached = slices.Repeat([]Slot{s.chosen}, len(s.roster)) }

// room returns how many values the leader may propose now: "a leader can get α commands ahead"
// (Paxos Made Simple §3), where α is Config.Window.
func (s *Server) room() int {
	last := min(s.preparedTo, s.chosen+Slot(s.config.Window))
	if s.stopIn > s.chosen { // stop.go
		last = s.stopIn
	}
	if s.next() > last || len(s.open) > 0 && !s.config.Pipelining {
		return 0
	}
	return int(last + 1 - s.next())
}

// sendAccept sends proposals to all servers that are not too far behind.
func (s *Server) sendAccept(m Accept) {
	var message node.Message = m
	for _, peer := range s.peers {
		if m.First > s.reached[s.roster.position(peer)]+Slot(s.config.MaxInFlightSlots) {
			s.withheld = true
		} else {
			s.sendProposal(peer, message)
		}
	}
}

// sendProposal sends an Accept to one server.
func (s *Server) sendProposal(to node.ID, m node.Message) {
	if s.acceptsLeaveAtOnce() {
		s.env.Send(to, m)
	} else {
		s.sendWhenDurable(to, m)
	}
}

// acceptsLeaveAtOnce reports whether Accepts leave while the leader's disk is still writing. They
// may, because they promise nothing about that disk. Only then can they replace heartbeats.
func (s *Server) acceptsLeaveAtOnce() bool { return s.config.ParallelWrite }
