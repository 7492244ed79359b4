package raft

import (
	"time"

	"quorumlab/node"
)

// authority records when a server last heard from a leader, and which heartbeat rounds it started
// in order to confirm its own leadership for reads.
type authority struct {
	heardAt   time.Duration // last contact with a leader, on the server's clock; kept across restarts
	says      time.Duration // last seen value of Server.heardAt
	round     uint64        // latest heartbeat round that had started at the last check
	acked     uint64        // latest round whose acknowledgements have been checked
	confirmed uint64        // latest heartbeat round that the leader considers acknowledged by a majority
	// with ReadLease only: start times of the latest acknowledged heartbeat round and all later
	// ones
	begun    []roundStart
	calls    map[node.ID]int // each peer's handler call count when the latest heartbeat round started
	assigned int             // number of pending reads that were already waiting for a specific heartbeat round
	first    waitingRead     // oldest read that was waiting for a heartbeat round; its round is zero if there was none
}

// noteOffer records which server a leader has asked to run for election.
func (inv *Invariants) noteOffer(made offer) {
	inv.offers[made] = true
	inv.offers[offer{made.term, 0}] = true
}

// checkSuccession checks that a leader initiates a leadership transfer on its own only once its
// removal is committed (dissertation §4.2.2).
func (inv *Invariants) checkSuccession(h *recorded, s *Server) error {
	made := s.succession
	if made.to == 0 || inv.offers[made] {
		return nil
	}
	inv.noteOffer(made)
	if s.votes.any() || s.configuration().index > s.commitIndex {
		return violation(configurationChange,
			"server %d, the leader of term %d, transferred leadership to server %d before its own removal was committed",
			h.id, made.term, made.to)
	}
	return nil
}

// listen records when a server last heard from a leader, whether it could have granted a
// pre-vote, and which server a leader has asked to run for election.
func (inv *Invariants) listen(h *recorded, s *Server, restarted bool) {
	if s.transfer.told {
		inv.noteOffer(offer{s.currentTerm, s.transfer.to})
	}
	own := &h.authority
	switch {
	case restarted && s.currentTerm == 0: // the server has never followed a leader
		own.heardAt, own.says = s.heardAt, s.heardAt
	case restarted:
		own.heardAt, own.says = min(max(own.heardAt, s.heardAt), s.env.Now()), s.heardAt
	case s.heardAt != own.says:
		own.heardAt, own.says = s.heardAt, s.heardAt
	}
	if s.role == Leader {
		return
	}
	if now := s.env.Now(); now-min(s.heardAt, now) >= s.config.ElectionTimeoutMin {
		h.candidacy.willing = inv.looks
	}
}

// checkSticks checks that a server does not vote for another candidate while it is the leader, or
// within the minimum election timeout of hearing from a leader, even across a restart. Read leases
// depend on this (dissertation §4.2.3, §6.4.1). The only exception is a leadership transfer. heard
// is the time at which the server last heard from a leader before this event.
func (inv *Invariants) checkSticks(h *recorded, s *Server, restarted bool, heard time.Duration) error {
	voted := s.votedFor != h.votedFor || s.currentTerm != h.term
	if !voted || restarted || s.votedFor == 0 || s.votedFor == h.id {
		return nil
	}
	if s.Repairing() {
		return violation(leaderCompleteness,
			"server %d voted for server %d in term %d while it may still be missing entries lost to disk corruption",
			h.id, s.votedFor, s.currentTerm)
	}
	c := inv.recorded(s.votedFor)
	if own := c.voteOnDisk(); c.server != nil && own != (voteRecord{s.currentTerm, c.id}) && own.term <= s.currentTerm {
		if c.server.currentTerm < s.currentTerm {
			return violation(electionSafety,
				"server %d has votedFor=%d in term %d, although server %d has only reached term %d, so it cannot have requested that vote",
				h.id, c.id, s.currentTerm, c.id, c.server.currentTerm)
		}
		return violation(electionSafety,
			"server %d voted in term %d for server %d, whose vote for itself is not yet durable",
			h.id, s.currentTerm, c.id)
	}
	if !s.config.CheckQuorum || inv.offers[offer{s.currentTerm - 1, s.votedFor}] {
		return nil
	}
	since := max(0, s.env.Now()-heard) // the clock may have jumped backwards
	if h.role == Leader || since < s.config.ElectionTimeoutMin {
		return violation(sticks, "server %d voted for server %d in term %d, although it heard from the leader of term %d only %v earlier",
			h.id, s.votedFor, s.currentTerm, h.term, since)
	}
	return nil
}

// checkReads checks that each read waits for a heartbeat round that started after the read arrived
// (dissertation §6.4). It also checks that a lease starts with a round that a majority has
// acknowledged, and lasts no longer than the minimum election timeout, adjusted for clock drift
// (§6.4.1).
func (inv *Invariants) checkReads(h *recorded, s *Server, restarted bool) error {
	own := &h.authority
	if s.config.Reads == ReadLog {
		return nil
	}
	if restarted || h.role != Leader || h.term != s.currentTerm {
		*own = authority{heardAt: own.heardAt, says: own.says, round: s.reads.acked, confirmed: s.reads.acked}
	}
	early, assigned := 0, 0
	for _, r := range s.reads.waiting {
		if r.round != 0 {
			assigned++
			if r.round <= own.round {
				early++
			}
		}
	}
	if early > own.assigned {
		return violation(readsOwnRound,
			"server %d, the leader of term %d, assigned a new read to heartbeat round %d, which started before the read arrived",
			h.id, s.currentTerm, own.round)
	}
	own.assigned = assigned
	if was := own.first; was.round > s.reads.acked && (assigned == 0 || !same(was, s.reads.waiting[0])) {
		return violation(readsOwnRound,
			"server %d, the leader of term %d, released a read that was waiting for heartbeat round %d, but a majority has acknowledged only round %d",
			h.id, s.currentTerm, was.round, s.reads.acked)
	}
	own.first = waitingRead{}
	if assigned > 0 {
		own.first = s.reads.waiting[0]
	}
	if s.config.Reads == ReadLease {
		if err := inv.checkLease(h, s); err != nil {
			return err
		}
	}
	if err := inv.checkConfirmed(h, s); err != nil {
		return err
	}
	return inv.checkAnswered(h, s)
}

// checkConfirmed checks that the leader considers a round confirmed only if a majority of the
// voters has acknowledged it, in both halves of a joint configuration (dissertation §4.3, §6.4).
// Learners are not counted.
func (inv *Invariants) checkConfirmed(h *recorded, s *Server) error {
	own, acked, c := &h.authority, s.reads.acked, s.configuration().Configuration
	if acked == own.confirmed {
		return nil
	}
	own.confirmed = acked
	if c != h.configuration { // the responses of removed servers are no longer tracked
		return nil
	}
	for _, group := range [][]node.ID{c.Voters, c.Old} {
		answered := 0
		for _, id := range group {
			p := s.peer(id)
			acknowledged := p != nil && p.round >= acked
			if id == h.id || acknowledged {
				answered++
			}
		}
		if len(group) > 0 && answered < majority(len(group)) {
			return violation(readsOwnRound,
				"server %d, the leader of term %d, considers heartbeat round %d confirmed, but only %d of %v have acknowledged it",
				h.id, s.currentTerm, acked, answered, group)
		}
	}
	return nil
}

// checkAnswered detects a leader that mistakes a response to an earlier message for an
// acknowledgement of its latest heartbeat round. A peer cannot have acknowledged that round unless
// it has handled an event since the round started.
func (inv *Invariants) checkAnswered(h *recorded, s *Server) error {
	own := &h.authority
	if s.round == own.round {
		if s.reads.acked < own.round || own.acked == own.round {
			return nil
		}
		own.acked = own.round
		for i := range s.peers {
			p := &s.peers[i]
			if calls, known := own.calls[p.id]; known && p.round == own.round && inv.recorded(p.id).calls == calls {
				return violation(readsOwnRound,
					"server %d, the leader of term %d, considers heartbeat round %d acknowledged by server %d, which has handled no event since the round started",
					h.id, s.currentTerm, own.round, p.id)
			}
		}
		return nil
	}
	own.round = s.round
	if own.calls == nil {
		own.calls = make(map[node.ID]int)
	}
	for i := range s.peers {
		own.calls[s.peers[i].id] = inv.recorded(s.peers[i].id).calls
	}
	return nil
}

func same(a, b waitingRead) bool {
	return a.from == b.from && a.request.Client == b.request.Client && a.request.Sequence == b.request.Sequence
}

func (inv *Invariants) checkLease(h *recorded, s *Server) error {
	own, now := &h.authority, s.env.Now()
	for round := own.round + 1; round <= s.round; round++ {
		own.begun = append(own.begun, roundStart{round, now})
	}
	for len(own.begun) > 1 && own.begun[1].round <= s.reads.acked {
		own.begun = own.begun[1:]
	}
	if !s.holdsLease() {
		return nil
	}
	if len(own.begun) == 0 || own.begun[0].round > s.reads.acked {
		return violation(leaseInTime,
			"server %d, the leader of term %d, holds a lease although no majority has acknowledged any of its heartbeat rounds",
			h.id, s.currentTerm)
	}
	lasts := time.Duration(float64(s.config.ElectionTimeoutMin) / s.config.ClockDriftBound)
	if held := now - own.begun[0].at; held > lasts {
		return violation(leaseInTime,
			"server %d, the leader of term %d, still holds a lease %v after the last acknowledged heartbeat round started, but leases expire after %v",
			h.id, s.currentTerm, held, lasts)
	}
	if inv.offers[offer{s.currentTerm, 0}] {
		return violation(leaseInTime,
			"server %d, the leader of term %d, still holds a lease after starting a leadership transfer",
			h.id, s.currentTerm)
	}
	return nil
}

// checkUnleased checks that no server is elected while an earlier leader still holds a read lease.
func (inv *Invariants) checkUnleased(h *recorded, s *Server) error {
	for _, other := range inv.servers {
		o := other.server
		if other == h || o == nil {
			continue
		}
		isEarlierLeader := o.role == Leader && o.currentTerm < s.currentTerm
		if isEarlierLeader && o.config.Reads == ReadLease && o.holdsLease() {
			return violation(leaseAlone, "server %d was elected in term %d while server %d, the leader of term %d, still held a lease",
				h.id, s.currentTerm, other.id, o.currentTerm)
		}
	}
	return nil
}
