package paxos

import (
	"time"

	"quorumlab/node"
)

// A leader retransmits what gets no answer (Paxos Made Simple §3). For that, a heartbeat lists the
// overdue slots, and each acceptor answers which of them it has accepted and which it lacks. With
// Config.FastRetransmit, an acceptor doesn't wait for that question.

// gaps is what an acceptor knows of lost and late Accepts.
type gaps struct {
	held  heldSlots
	early int           // the number of Accepts that have arrived behind a gap
	since time.Duration // when the first of them arrived
}

// heldSlots are consecutive slots in which an acceptor has accepted the values of one ballot, in one
// configuration.
type heldSlots struct {
	ballot      Ballot
	since       Slot
	first, last Slot
}

// fewEarly Accepts may overtake another one without suggesting that it was lost.
const fewEarly = 2

// acknowledgeFrom returns the first slot that the answer to an Accept covers. If that includes
// earlier slots, it replaces answers that were lost.
func (s *Server) acknowledgeFrom(leader node.ID, m Accept) Slot {
	if !s.config.FastRetransmit {
		return m.First
	}
	held, chosen := &s.gaps.held, max(m.Chosen, s.chosen)
	if held.ballot != m.Ballot || held.since != m.Since || held.last < chosen {
		*held = heldSlots{ballot: m.Ballot, since: m.Since, first: chosen + 1, last: chosen}
	}
	for s.slots.at(held.last+1).Ballot == m.Ballot {
		held.last++
	}
	if m.First > held.last+1 {
		s.reportLastingGap(leader, m)
		return m.First
	}
	s.gaps.early = 0
	return min(m.First, max(held.first, m.Chosen+1))
}

// reportLastingGap asks for the slots before an Accept, unless they may still be under way.
func (s *Server) reportLastingGap(leader node.ID, m Accept) {
	if s.gaps.early == 0 {
		s.gaps.since = s.env.Now()
	}
	s.gaps.early++
	if s.gaps.early > fewEarly && s.env.Now()-s.gaps.since > s.config.HeartbeatInterval/10 {
		s.gaps.early = 0
		s.reportOverdue(leader, Heartbeat{Ballot: m.Ballot, Chosen: m.Chosen, Overdue: m.First - 1})
	}
}

// updateOverdue decides which proposals the next heartbeat asks about. A silent leader asks about
// all. A busy one asks only if it is stuck, because acceptors report gaps by themselves.
func (s *Server) updateOverdue(silent bool) {
	if !s.config.FastRetransmit {
		return // it asks about all that were open at the previous heartbeat
	}
	now := s.env.Now()
	if s.chosen > s.chosenAtBeat || s.overdue <= s.chosen || now < s.progressAt {
		s.chosenAtBeat = s.chosen
		s.progressAt = now
	}
	switch {
	case silent && s.change.from == 0: // a membership change needs the usual answers to heartbeats
		s.overdue = s.next() - 1
	case now-s.progressAt < s.config.LeaderTimeoutMax:
		s.overdue = 0
	}
}

// answerHeartbeat confirms a heartbeat's round, and reports on its overdue slots.
func (s *Server) answerHeartbeat(leader node.ID, m Heartbeat) {
	if s.config.FastRetransmit && m.Overdue > m.Chosen && s.holds(m.Ballot, m.Chosen+1, m.Overdue) { // one answer says it all
		s.sendWhenDurable(leader, Accepted{Ballot: m.Ballot, First: m.Chosen + 1, Last: m.Overdue, Round: m.Round})
		return
	}
	s.sendWhenDurable(leader, HeartbeatReply{Ballot: m.Ballot, Round: m.Round, Chosen: s.chosen})
	s.reportOverdue(leader, m)
}

// reportOverdue answers the leader's question about overdue proposals: which of them this
// acceptor has accepted, because an Accepted may have been lost, and which it lacks.
func (s *Server) reportOverdue(leader node.ID, m Heartbeat) {
	for first := m.Chosen + 1; first <= m.Overdue; {
		has := s.holds(m.Ballot, first, first)
		last := first
		for last < m.Overdue && s.holds(m.Ballot, last+1, last+1) == has {
			last++
		}
		if has {
			s.sendWhenDurable(leader, Accepted{Ballot: m.Ballot, First: first, Last: last})
		} else {
			s.env.Send(leader, Missing{Ballot: m.Ballot, First: first, Last: last})
		}
		first = last + 1
	}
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
		s.sendProposal(from, Accept{Ballot: s.ballot, First: first, Requests: requests, Chosen: s.chosen, Since: s.since()})
		first += Slot(len(requests))
	}
}
