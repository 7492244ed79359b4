package paxos

import (
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// leader is the part of a server that runs phase 2 of its ballot in slot after slot,
// without a phase 1 for each.
type leader struct {
	preparedTo Slot          // phase 1 is complete for all slots up to here
	inherited  []Proposal    // values to propose in the next slots; zero in holes
	fillTo     Slot          // propose no-ops up to here if there is nothing else
	waiting    []rsm.Request // requests to propose after that, oldest first
	flushing   bool          // FlushTimer is set
	open       []tally       // for each slot from chosen+1 on that is proposed and not known to be chosen
	counted    Slot          // the leader's own acceptances count up to here
	overdue    Slot          // the slots up to here were proposed before the last heartbeat
	stopIn     Slot          // the slot of the last proposed stop
	reached    []Slot        // by position in the roster: the highest slot for which a server has answered
	knows      []Slot        // by position in the roster: the highest slot up to which a server knows all chosen values, which accepting later slots doesn't change
	withheld   bool          // an Accept was not sent to every server since the last heartbeat
	heartbeats heartbeats

	inheritedTo Slot   // the last slot with an inherited value
	reads       []read // waiting reads, oldest first
	transfer    transfer
	change      membershipChange
}

// tally counts the acceptors of one slot in the leader's ballot. Other ballots don't
// count, because a value is chosen only when a quorum has accepted it in one ballot.
type tally struct {
	acceptedBy serverSet
	record     uint64 // the log record with the leader's own acceptance
}

// next returns the first slot without a proposal.
func (s *Server) next() Slot { return s.chosen + Slot(len(s.open)) + 1 }

// lead begins phase 2. It first proposes the values that may have been chosen in
// earlier ballots, and then the clients' requests.
func (s *Server) lead(inherited []Proposal) {
	s.role = leading
	s.inherited, s.inheritedTo = inherited, s.chosen+Slot(len(inherited))
	s.counted = s.chosen
	s.fillTo = s.memberships[len(s.memberships)-1].From - 1
	s.updatePrepared()
	s.beginHeartbeats()
	s.reached = slices.Repeat([]Slot{s.chosen}, len(s.roster)) // otherwise they would be sent nothing
	s.knows = make([]Slot, len(s.roster))
	s.env.Note(BecameLeader{Ballot: s.ballot})
	if s.config.EqualTerms {
		s.leadOnEqualTerms()
	}
	s.flush()
	if len(s.open) == 0 || s.config.EqualTerms && !s.config.ParallelWrite {
		s.sendHeartbeat(0) // otherwise the others would not learn of the leader
	}
	s.env.SetTimer(HeartbeatTimer, s.config.HeartbeatInterval)
}

// flush proposes what is waiting, as far as phase 1 and the window allow.
func (s *Server) flush() {
	s.flushing = false
	s.askQuorum()
	for {
		last := min(s.preparedTo, s.chosen+Slot(s.config.Window))
		if s.stopIn > s.chosen {
			last = s.stopIn
		}
		if s.next() > last || len(s.open) > 0 && !s.config.Pipelining {
			return
		}
		values := s.take(int(last + 1 - s.next()))
		if len(values) == 0 || !s.propose(values) {
			return
		}
	}
}

// take returns at most n values to propose: first inherited ones, then waiting
// requests, and then no-ops if slots must be filled. No value follows a stop.
func (s *Server) take(n int) (values []rsm.Request) {
	if len(s.inherited) == 0 && len(s.waiting) > 0 {
		values = s.takeWaiting(n)
		if !s.config.Pipelining && s.stopIn <= s.chosen {
			// The next proposal follows only after a round trip, and requests may be waiting
			// again by then. The no-ops would never have their turn.
			values = append(values, s.noOps(s.next()+Slot(len(values)), n-len(values))...)
		}
		return values
	}
	if len(s.inherited) == 0 {
		return s.noOps(s.next(), n)
	}
	n = min(n, len(s.inherited))
	for _, p := range s.inherited[:n] {
		if p.Slot == 0 {
			s.env.Note(HoleFilled)
		}
		values = append(values, p.Request)
	}
	s.inherited = s.inherited[n:]
	return values[:s.untilStop(values)] // a stop is the last inherited value
}

// takeWaiting returns at most n waiting requests, stamped for the next slots.
func (s *Server) takeWaiting(n int) (values []rsm.Request) {
	n = s.untilStop(s.waiting[:min(n, len(s.waiting))])
	if !s.config.Batching {
		n = 1
	}
	values, s.waiting = s.waiting[:n:n], s.waiting[n:]
	for i := range values {
		values[i] = s.executor.Stamp(values[i], s.epoch(s.next()+Slot(i)))
	}
	if len(s.waiting) < batchRequests && sizeOf(values) > sharedBytes {
		s.waiting = append([]rsm.Request(nil), s.waiting...) // the array would keep these commands until it is full
	}
	return values
}

// sharedBytes is the length up to which proposals share their array with later requests.
const sharedBytes = 16 << 10

// noOps returns at most n no-ops for the slots from first on, as far as these must be filled.
func (s *Server) noOps(first Slot, n int) []rsm.Request {
	return make([]rsm.Request, max(0, min(n, int(s.fillTo)+1-int(first))))
}

// epoch returns the number of the leader's term in office, which is stamped on the commands of a
// slot: first the slot's membership, then the ballot. The ballot alone is not enough.
// The leader of a new membership may have a lower ballot than earlier leaders, if its
// acceptors never heard of those.
func (s *Server) epoch(slot Slot) uint64 {
	return uint64(s.governing(slot).From)<<32 + uint64(s.ballot)
}

// propose is phase 2a for the next slots, in as few messages as possible. The leader
// also accepts its own proposals. The messages leave while its disk is still writing,
// because an Accept promises nothing about the leader's own disk.
func (s *Server) propose(values []rsm.Request) bool {
	for len(values) > 0 {
		n := batch(values)
		first, requests := s.next(), values[:n:n]
		if !s.accept(s.ballot, first, requests) {
			return false
		}
		for range requests {
			s.open = append(s.open, tally{record: s.log.Appended()})
		}
		s.sendAccept(Accept{
			Ballot: s.ballot, First: first, Requests: requests, Chosen: s.chosen, Since: s.since(), Round: s.roundIfDue(),
		})
		values = values[n:]
	}
	return true
}

// sendAccept sends proposals to all servers that are not too far behind.
func (s *Server) sendAccept(m Accept) {
	var message node.Message = m
	for _, peer := range s.peers {
		switch reached := s.reached[s.roster.position(peer)]; {
		case m.First > reached+Slot(s.config.MaxInFlightSlots):
			s.withheld = true // it is too far behind
		case s.config.ParallelWrite:
			s.env.Send(peer, message)
		default:
			s.log.Send(peer, message)
		}
	}
}

// receiveAccepted counts an acceptor's answer.
func (s *Server) receiveAccepted(from node.ID, m Accepted) {
	if s.role != leading || m.Ballot != s.ballot {
		if s.role == leading && m.Last > s.chosen && m.First < s.next() {
			s.env.Note(LateAccepted) // if it counted, it would make a difference
		}
		return // from an earlier ballot
	}
	if i := s.roster.position(from); i >= 0 {
		s.reached[i] = max(s.reached[i], m.Last)
		if m.Round != 0 {
			s.receiveRound(i, m.Round)
		}
		s.count(i, m.First, m.Last)
	}
}

// countOwnAcceptances counts the leader's own acceptances that its disk holds.
func (s *Server) countOwnAcceptances() {
	last := max(s.counted, s.chosen)
	for last+1 < s.next() && s.open[last-s.chosen].record <= s.log.Durable() {
		last++
	}
	first := s.counted + 1
	s.counted = last
	s.count(self, first, last)
}

// count adds a server to the tallies of open slots, and advances over the slots that
// are now chosen.
func (s *Server) count(position int, first, last Slot) {
	for slot := max(first, s.chosen+1); slot <= min(last, s.next()-1); slot++ {
		t := &s.open[slot-s.chosen-1]
		t.acceptedBy = t.acceptedBy.with(position)
	}
	n := 0
	for n < len(s.open) && s.isChosen(s.chosen+1+Slot(n), s.open[n].acceptedBy) {
		n++
	}
	if n == 0 {
		return
	}
	s.open = slices.Delete(s.open, 0, n)
	s.chosen += Slot(n)
	s.apply()
	s.answerReads()
	if s.config.EagerCommit {
		s.broadcast(Decision{Ballot: s.ballot, Chosen: s.chosen})
	}
	if len(s.waiting) > 0 || len(s.inherited) > 0 || s.next() <= s.fillTo {
		s.scheduleFlush()
	}
}

// isChosen reports whether a quorum of a slot's acceptors has accepted its value.
func (s *Server) isChosen(slot Slot, acceptedBy serverSet) bool {
	m := s.governing(slot)
	return (acceptedBy & m.members).size() >= s.config.phase2Quorum(len(m.Servers))
}

// receiveMissing sends an acceptor the proposals that it lacks. If they are chosen by
// now, the acceptor learns that with the next heartbeat.
func (s *Server) receiveMissing(from node.ID, m Missing) {
	if s.role != leading || m.Ballot != s.ballot {
		return
	}
	last := min(m.Last, s.next()-1)
	if first := max(m.First, s.chosen+1); s.repeatsLong(from, longAccept, uint64(first), s.slots.bytes(first, last)) {
		return
	}
	for first := max(m.First, s.chosen+1); first <= last; {
		requests := s.slots.requests(first, last)
		m := Accept{Ballot: s.ballot, First: first, Requests: requests, Chosen: s.chosen, Since: s.since()}
		if s.config.EqualTerms && !s.config.ParallelWrite { // the first Accept may still wait for the leader's disk
			s.log.Send(from, m)
		} else {
			s.env.Send(from, m)
		}
		first += Slot(len(requests))
	}
}
