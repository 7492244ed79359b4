package raft

import (
	"cmp"

	"quorumlab/node"
)

// Pipelining and parallel writes (dissertation §10.2): the leader waits neither for answers nor
// for its own disk. It increases nextIndex with each message, as if the entries had arrived. If
// they have not, the follower rejects a later message. Until then each entry is sent only once,
// so heartbeats stay small.

// room returns how many entries the leader may append now. A leader that is transferring its
// leadership appends none, until the transfer has succeeded or failed (dissertation §3.10).
func (s *Server) room() int {
	open := int(s.log.lastIndex() - s.commitIndex)
	if s.log.lastTerm() != s.currentTerm {
		open = 0 // only an entry of this term can commit the older ones
	}
	if s.transfer.underWay() || open > 0 && !s.config.Pipelining {
		return 0
	}
	return max(0, s.config.MaxInFlightEntries-open)
}

// lastToSend returns the last entry that a peer gets now. If it is before nextIndex, there is
// nothing to send.
func (s *Server) lastToSend(p *peer) Index {
	if p.probing {
		return 0
	}
	stored := cmp.Or(p.matchIndex, s.inherited) // a guess, until the peer has answered
	last := min(s.sendable(), stored+Index(s.config.MaxInFlightEntries))
	if p.spare {
		return min(last, s.holdBack()) // thrifty.go
	}
	return last
}

// sendable returns the last entry that the leader may send.
func (s *Server) sendable() Index {
	if s.config.ParallelWrite {
		return s.log.lastIndex()
	}
	return s.journal.durable
}

// replicateWritten sends the entries that have waited for the leader's disk.
func (s *Server) replicateWritten() {
	if !s.config.ParallelWrite && s.role == Leader {
		s.replicateAll()
	}
}

// shared returns a message that peers with the same nextIndex share, which saves an allocation.
func (s *Server) shared(m AppendEntries) node.Message {
	if last, ok := s.sent.(AppendEntries); !ok || !last.same(m) {
		s.sent = m
	}
	return s.sent
}

// same reports whether two messages of this leader are equal. Entries at the same
// indexes of its log are.
func (m AppendEntries) same(other AppendEntries) bool {
	return m.Term == other.Term && m.PrevLogIndex == other.PrevLogIndex && len(m.Entries) == len(other.Entries) &&
		m.LeaderCommit == other.LeaderCommit && m.Round == other.Round
}
