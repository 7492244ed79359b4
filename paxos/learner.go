package paxos

import (
	"quorumlab/node"
	"quorumlab/rsm"
)

// learner is the part of a server that learns chosen values and applies them. A value
// is chosen once a quorum has accepted it in one ballot (Paxos Made Simple §2.2). The
// leader notices this and tells the others.
type learner struct {
	chosen     Slot    // the server knows the chosen values of all slots up to here
	applied    Slot    // it has applied them up to here
	digest     uint64  // digest of the applied commands
	saidChosen Slot    // a leader of the promised ballot, or of a lower one, has said that all slots up to here are chosen
	catchingUp bool    // whether a request for chosen values is under way
	asked      node.ID // the server that was asked
}

// hearChosen records which slots are chosen, according to the leader of the promised
// ballot.
func (s *Server) hearChosen(leader node.ID, chosen Slot) {
	s.saidChosen = max(s.saidChosen, chosen)
	s.learnAccepted()
	if s.chosen < s.saidChosen {
		s.askCatchUp(leader)
	}
}

// learnAccepted marks values that the server has accepted as chosen. It isn't enough to
// know that the slot is chosen: the server may hold a value from an older ballot, and
// another one may have been chosen. But a value accepted in the ballot of the leader
// that says so, or in a higher one, is the chosen one. From the ballot in which a value
// is chosen, all higher ballots have the same value (P2b in Paxos Made Simple §2.2).
func (s *Server) learnAccepted() {
	for s.chosen < s.saidChosen && s.slots.at(s.chosen+1).Ballot == s.promised {
		s.chosen++
	}
	s.apply()
}

// apply applies chosen values in the order of the slots. It stops at the first unknown
// value, because all servers must apply the commands in the same order.
func (s *Server) apply() {
	for s.applied < s.chosen {
		p := s.slots.at(s.applied + 1)
		s.applied++
		s.digest = digest(s.digest, p.Slot, p.Request)
		s.executor.Apply(p.Request)
		s.applyMembership(p.Slot, p.Request) // membership.go
		s.considerSnapshot(p.Request)        // snapshot.go
	}
	s.checkRepaired() // repair.go
}

// digest adds a request applied in a slot to the digest of the earlier ones (FNV-1a,
// with eight bytes at a time for numbers).
func digest(d uint64, slot Slot, r rsm.Request) uint64 {
	const prime = 0x100000001b3
	d = (d ^ uint64(slot)) * prime
	d = (d ^ uint64(r.Client)) * prime
	d = (d ^ r.Sequence) * prime
	for _, b := range r.Command {
		d = (d ^ uint64(b)) * prime
	}
	return d ^ d>>32
}

// askCatchUp requests missing chosen values from a server, or the rest of its snapshot.
// Only one such request is under way at a time.
func (s *Server) askCatchUp(from node.ID) {
	if s.catchingUp {
		return
	}
	s.catchingUp, s.asked = true, from
	s.env.SetTimer(CatchUpTimer, s.config.LeaderTimeoutMin)
	if s.incoming.at > s.chosen {
		s.env.Send(from, SnapshotRequest{First: s.chosen + 1, At: s.incoming.at, Offset: s.incoming.Len()})
		return
	}
	s.env.Send(from, CatchUpRequest{First: s.chosen + 1})
}

// catchUpTimeout handles a request that was probably lost. It repeats a request for the
// rest of a snapshot at once, because few servers may have that snapshot. Otherwise,
// the next server that turns out to be ahead is asked.
func (s *Server) catchUpTimeout() {
	s.catchingUp = false
	if s.incoming.at > s.chosen && !s.incoming.again {
		s.incoming.again = true
		s.askCatchUp(s.asked)
	}
}

// receiveCatchUpRequest sends chosen values. It never sends values that are merely
// accepted, because another value may still be chosen.
func (s *Server) receiveCatchUpRequest(from node.ID, m CatchUpRequest) {
	if m.First <= s.chosen {
		s.sendChosen(from, m.First)
	}
}

// sendChosen sends the chosen values from a slot on, or a snapshot if the server no
// longer has them.
func (s *Server) sendChosen(to node.ID, first Slot) {
	if first <= s.slots.base {
		s.sendChunk(to, s.snapshotOf(s.snapshotAt), 0)
		return
	}
	m := CatchUp{First: first, Requests: s.slots.requests(first, s.chosen), Chosen: s.chosen}
	if !s.repeatsLong(to, longCatchUp, uint64(first), m.Size()) {
		s.sendWhenDurable(to, m)
	}
}

// receiveCatchUp adds chosen values from another server.
func (s *Server) receiveCatchUp(from node.ID, m CatchUp) {
	next := s.chosen + 1
	if m.First > next || m.First+Slot(len(m.Requests)) <= next {
		return // it would leave a hole, or has nothing new
	}
	requests := m.Requests[next-m.First:]
	if s.role == leading {
		if !s.stopped(requests) {
			return // a leader counts the acceptors in its ballot, and inherits other values
		}
		s.becomeFollower(0)
	}
	if !s.write(appendLearned(s.record[:0], next, requests)) {
		return
	}
	s.env.Note(CaughtUp)
	s.slots.setAll(0, next, requests)
	s.chosen += Slot(len(requests))
	s.caughtUp(from, m.Chosen)
}

// caughtUp continues after the server has learned chosen values.
func (s *Server) caughtUp(from node.ID, chosen Slot) {
	s.learnAccepted()
	s.catchingUp = false
	s.env.StopTimer(CatchUpTimer)
	if s.chosen < max(chosen, s.saidChosen) {
		s.askCatchUp(from)
	}
	if s.role == preparing {
		s.countPromises() // more promises may count now
	}
}
