package raft

import (
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// Reads that don't go through the log. A leader may answer a read if, at some moment
// after the read arrived, it was still the leader and knew all committed entries.
//
// The leader knows them once an entry of its own term is committed (§5.4.2). There are
// two ways to make sure that it is still the leader:
//
//   - ReadIndex (dissertation §6.4): every AppendEntries carries the number of a
//     round. Once a majority has answered a round that began after the read arrived,
//     no other leader had been elected by then.
//   - ReadLease (dissertation §6.4.1): a server that answers a round has heard from
//     the leader since the round began. It votes for no other candidate for the
//     shortest election timeout (checkquorum.go). So no other server can become
//     leader for that long, measured on the slowest clock allowed.
//
// Here, committed entries are applied at once, so a read doesn't have to wait for that.
type reads struct {
	round   uint64       // the newest round; round numbers are never used again
	acked   uint64       // the newest round that a majority has answered
	begun   []roundStart // rounds that no majority has answered yet, oldest first
	waiting []waitingRead

	leaseFrom, leaseUntil time.Duration // on the leader's clock
	noLease               bool          // another server was told to run for election: see transfer.go
}

type roundStart struct {
	round uint64
	at    time.Duration
}

// waitingRead is a read and the round that must be answered first. The round is zero if
// it has not begun.
type waitingRead struct {
	round   uint64
	from    node.ID
	request rsm.Request
}

// resetReads forgets the lease and the unanswered rounds of an earlier term.
func (s *Server) resetReads() { s.reads = reads{acked: s.reads.round, round: s.reads.round} }

// bypassesLog reports whether the leader answers a request without an entry.
func (s *Server) bypassesLog(r rsm.Request) bool { return r.ReadOnly && s.config.Reads != ReadLog }

// receiveRead answers a read-only request on the leader, at once or after a round.
func (s *Server) receiveRead(from node.ID, r rsm.Request) {
	if s.config.Reads == ReadLease && s.committedOwnEntry() {
		if s.holdsLease() {
			s.executor.Read(from, r)
			return
		}
		s.env.Note(MarkLeaseExpired)
	}
	s.reads.waiting = append(s.reads.waiting, waitingRead{from: from, request: r})
	s.startReads()
}

// holdsLease reports whether the lease rules out another leader.
func (s *Server) holdsLease() bool {
	now := s.env.Now()
	return !s.reads.noLease && now >= s.reads.leaseFrom && now < s.reads.leaseUntil
}

// startReads starts a round for all reads that arrived at the same instant.
func (s *Server) startReads() {
	if len(s.reads.waiting) > 0 && s.committedOwnEntry() {
		s.scheduleFlush()
	}
}

// beginReads begins a round if reads are waiting for one, or for the lease. It reports
// whether the round must reach the peers at once.
func (s *Server) beginReads() bool {
	if !s.committedOwnEntry() {
		return false
	}
	last := len(s.reads.waiting) - 1 // reads without a round are at the end
	if last < 0 || s.reads.waiting[last].round != 0 {
		if s.config.Reads == ReadLease {
			s.beginRound() // the next entries to be sent carry it
		}
		return false
	}
	s.beginRound()
	for ; last >= 0 && s.reads.waiting[last].round == 0; last-- {
		s.reads.waiting[last].round = s.reads.round
	}
	return true
}

// beginRound begins a round. All messages sent from now on belong to it.
func (s *Server) beginRound() {
	s.reads.round++
	if s.config.Reads == ReadLease {
		s.reads.begun = append(s.reads.begun, roundStart{s.reads.round, s.env.Now()})
	}
}

// receiveRound records the newest round that a peer has answered.
func (s *Server) receiveRound(p *peer, round uint64) {
	if round > p.round {
		p.round = round
		s.answerReads()
	}
}

// answerReads answers the reads whose round a majority has answered, and extends the
// lease.
func (s *Server) answerReads() {
	if s.reads.acked == s.reads.round {
		return // no read waits for a round
	}
	acked := s.reached(s.reads.round, func(p *peer) uint64 { return p.round })
	if acked <= s.reads.acked {
		return
	}
	s.reads.acked = acked
	s.extendLease()
	answered := 0
	for _, r := range s.reads.waiting {
		if r.round == 0 || r.round > acked {
			break
		}
		s.executor.Read(r.from, r.request)
		answered++
	}
	rest := copy(s.reads.waiting, s.reads.waiting[answered:])
	clear(s.reads.waiting[rest:])
	s.reads.waiting = s.reads.waiting[:rest]
}

// extendLease extends the lease. It lasts from the beginning of the newest round that a
// majority has answered.
func (s *Server) extendLease() {
	done := 0
	for done < len(s.reads.begun) && s.reads.begun[done].round <= s.reads.acked {
		s.reads.leaseFrom = s.reads.begun[done].at
		done++
	}
	if done > 0 {
		lease := float64(s.config.ElectionTimeoutMin) / s.config.ClockDriftBound
		s.reads.leaseUntil = s.reads.leaseFrom + time.Duration(lease)
		s.reads.begun = append(s.reads.begun[:0], s.reads.begun[done:]...)
	}
}

// abandonReads redirects the clients of waiting reads.
func (s *Server) abandonReads() {
	for _, r := range s.reads.waiting {
		s.executor.Redirect(r.from, r.request, s.leader)
	}
	s.reads.waiting = nil
}
