package paxos

import (
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// electorate is the checker's record of a membership.
type electorate struct {
	Membership
	members serverSet // indexed by position in Invariants.machines
}

// governing returns the membership that applies to a slot, according to the values chosen so far.
func (inv *Invariants) governing(m *machine, slot Slot) *electorate {
	if len(inv.electorates) == 0 {
		first := Membership{From: 1, Servers: m.server.config.Servers}
		inv.electorates = []electorate{{first, inv.positions(first)}}
	}
	return &inv.electorates[inv.electorateOf(slot)]
}

// electorateOf returns the index in electorates of the membership that applies to a slot.
func (inv *Invariants) electorateOf(slot Slot) int {
	i := len(inv.electorates) - 1
	for i > 0 && inv.electorates[i].From > slot {
		i--
	}
	return i
}

// positions returns the members of a membership that the checker has seen so far, as a set of
// indexes into inv.machines.
func (inv *Invariants) positions(of Membership) (set serverSet) {
	for i, m := range inv.machines {
		if slices.Contains(of.Servers, m.id) {
			set = set.with(i)
		}
	}
	return set
}

// meet registers a machine that the checker is seeing for the first time.
func (inv *Invariants) meet(m *machine) {
	inv.machines = append(inv.machines, m)
	for i := range inv.electorates {
		inv.electorates[i].members = inv.positions(inv.electorates[i].Membership)
	}
}

// advance extends the prefix of chosen slots up to the first slot that is not chosen, and records
// any membership changes in the new slots.
func (inv *Invariants) advance(m *machine) error {
	for inv.prefix < Slot(len(inv.history)) && inv.history[inv.prefix].chosen {
		h := &inv.history[inv.prefix]
		inv.prefix++
		chosen := h.find(h.ballot)
		if servers, ok := membershipOf(chosen.request); ok {
			next := Membership{From: inv.prefix + m.server.config.lead(), Servers: servers}
			inv.electorates = append(inv.electorates, electorate{next, inv.positions(next)})
			if err := inv.checkStopped(m); err != nil {
				return err
			}
		}
		inv.total = digest(inv.total, inv.prefix, chosen.request)
		inv.totals = append(inv.totals, inv.total)
	}
	for len(inv.stops) > 0 && inv.stops[0].Slot <= inv.prefix {
		inv.stops = inv.stops[1:]
	}
	return nil
}

// totalAt returns the digest of all chosen values up to a slot, if all of these slots
// are chosen.
func (inv *Invariants) totalAt(slot Slot) (total uint64, ok bool) {
	switch {
	case slot == 0:
		return 0, true
	case slot > inv.prefix:
		return 0, false
	}
	return inv.totals[slot-1], true
}

// checkProposal checks a value that a proposer has accepted in its own ballot. A proposer may
// propose in a slot only if it knows the slot's acceptors, which requires that all slots at least
// one window earlier are chosen. It also needs promises from a quorum of those acceptors.
func (inv *Invariants) checkProposal(m *machine, p Proposal) error {
	if p.Slot > inv.prefix+Slot(m.server.config.Window) {
		return violation(beyondWindow, m,
			"proposed a value for slot %d, which is beyond the window because values are chosen only up to slot %d",
			p.Slot, inv.prefix)
	}
	if err := inv.checkStops(m, p); err != nil {
		return err
	}
	if known := inv.at(p.Slot).find(p.Ballot); inv.void(p.Slot, known) {
		// The proposer may not know that its configuration was stopped before this slot. This is
		// allowed, because the other servers know and reject proposals from the old configuration
		// (stop.go). The value is therefore never chosen or adopted, and P2c does not apply. The
		// proposer does not know the slot's real acceptors, so check the promises of the old
		// acceptors instead.
		return inv.checkPrepared(m, &inv.electorates[inv.electorateOf(known.since)], p.Ballot, p.Slot)
	}
	if err := inv.checkOpenStops(m, p); err != nil {
		return err
	}
	if err := inv.checkAdopted(m, p); err != nil {
		return err
	}
	if err := inv.checkNewMembers(m, p); err != nil {
		return err
	}
	if len(inv.electorates) < 2 {
		return nil // already checked when the server became leader
	}
	return inv.checkPrepared(m, inv.governing(m, p.Slot), p.Ballot, p.Slot)
}

// checkNewMembers checks that a leader adds only servers that have acknowledged one of its heartbeat
// rounds. A server that is not running would otherwise enlarge the quorum without contributing to it.
// A change that the leader adopted in phase 1 is exempt, because it may already be chosen.
func (inv *Invariants) checkNewMembers(m *machine, p Proposal) error {
	s := m.server
	servers, isChange := membershipOf(p.Request)
	isOwn := s.role == leading && s.ballot == p.Ballot && p.Slot > s.inheritedTo
	if !isChange || !isOwn || s.config.LearningRounds == 0 {
		return nil
	}
	for _, id := range servers {
		i := s.roster.position(id)
		hasResponded := i >= 0 && s.heartbeats.answered[i] > 0
		// The leader may have learned of a server's removal only after it accepted the request.
		if !hasResponded && !inv.wasMemberSince(id, m.ledFrom) {
			return violation(newMembersRespond, m, "proposed to add server %d in slot %d, although that server has not responded", id, p.Slot)
		}
	}
	return nil
}

// wasMemberSince reports whether a server is an acceptor of the given slot or of a later slot.
func (inv *Invariants) wasMemberSince(id node.ID, slot Slot) bool {
	return slices.ContainsFunc(inv.electorates[inv.electorateOf(slot):], func(e electorate) bool {
		return slices.Contains(e.Servers, id)
	})
}

// checkPrepared checks that a quorum of a slot's acceptors has durably promised a
// ballot.
func (inv *Invariants) checkPrepared(m *machine, e *electorate, ballot Ballot, slot Slot) error {
	if n := inv.promised(e, ballot).size(); n < quorum(m.server.config.Phase1Quorum, len(e.Servers)) {
		return violation(preparedByQuorum, m, "is using ballot %v for slot %d with durable promises from only %d of %v",
			ballot, slot, n, e.Servers)
	}
	return nil
}

// promised returns the acceptors in membership e that have durably promised the given ballot or a
// higher one.
func (inv *Invariants) promised(e *electorate, ballot Ballot) (set serverSet) {
	for i, other := range inv.machines {
		if e.members.has(i) && other.durablePromise >= ballot {
			set = set.with(i)
		}
	}
	return set
}

// checkMeeting checks that, for each chosen value unknown to a new leader, at least one acceptor
// that promised the leader's ballot could have reported that value. Slots in later memberships are
// checked separately, because the leader has not yet asked their acceptors for promises.
func (inv *Invariants) checkMeeting(m *machine, ballot Ballot) error {
	e := inv.governing(m, m.server.Chosen()+1)
	promised := inv.promised(e, ballot)
	for i := int(m.server.Chosen()); i < len(inv.history); i++ {
		h, slot := &inv.history[i], Slot(i+1)
		if inv.governing(m, slot) != e {
			return nil
		}
		if h.chosen && h.find(h.ballot).durableAt&promised == 0 {
			return violation(quorumsMeet, m,
				"the acceptors that promised ballot %v do not intersect the quorum that chose slot %d in ballot %v",
				ballot, slot, h.ballot)
		}
	}
	return nil
}

// checkAdopted checks P2c from Paxos Made Simple §2.2. The checker cannot see which promises the
// proposer used, so it checks that some quorum exists whose reports would allow the proposed value.
func (inv *Invariants) checkAdopted(m *machine, p Proposal) error {
	h, e := inv.at(p.Slot), inv.governing(m, p.Slot)
	value := digest(0, 0, p.Request)
	if p.Slot <= m.server.inheritedTo && !inv.inherits(value, p) {
		return violation(adoptsHighest, m,
			"proposed %v while recovering that slot in phase 1, but the value is neither a no-op nor previously accepted there",
			p)
	}
	if h.chosen || len(h.proposals) == 1 {
		return nil // the slot is already chosen, or there is no other proposal to conflict with
	}
	promised := inv.promised(e, p.Ballot)
	needed := quorum(m.server.config.Phase1Quorum, len(e.Servers))
	if inv.upTo(promised, p, 0) >= needed {
		return nil // some quorum had accepted no value in this slot, so the proposer was free to choose
	}
	for i := range h.proposals {
		other := &h.proposals[i]
		if other.ballot < p.Ballot && inv.mayFollow(value, other) && inv.upTo(promised, p, other.ballot) >= needed {
			return nil
		}
	}
	return violation(adoptsHighest, m, "proposed %v instead of adopting the value accepted in a lower ballot", p)
}

// inherits reports whether a new leader may propose value in a slot that it recovered in phase 1.
// The value must either be a no-op, which fills a hole, or have been accepted in that slot in a
// lower ballot of a configuration that had not ended.
func (inv *Invariants) inherits(value uint64, p Proposal) bool {
	if value == noOp {
		return true
	}
	for i := range inv.at(p.Slot).proposals {
		other := &inv.at(p.Slot).proposals[i]
		if other.ballot < p.Ballot && other.value == value && !inv.void(p.Slot, other) {
			return true
		}
	}
	return false
}

// noOp is the digest of a no-op.
var noOp = digest(0, 0, rsm.Request{})

// mayFollow reports whether a leader that adopts the earlier proposal p in phase 1 may propose
// value. The value must be p's value or, with ByStop, a no-op that replaces p's membership change.
func (inv *Invariants) mayFollow(value uint64, p *proposed) bool {
	if p.value == value {
		return true
	}
	_, stop := membershipOf(p.request)
	return stop && p.since != 0 && value == noOp
}

// upTo counts the servers in set whose phase 1 report for p's slot would not outrank the given
// ballot. A server qualifies if it holds no value in that slot, or accepted its value in that
// ballot or a lower one. A value is ignored if its ballot is at least p's, or if its configuration
// has ended.
func (inv *Invariants) upTo(set serverSet, p Proposal, ballot Ballot) (n int) {
	h := inv.at(p.Slot)
	for i, other := range inv.machines {
		if !set.has(i) {
			continue
		}
		held := Ballot(0)
		if p.Slot <= Slot(len(other.held)) {
			held = other.held[p.Slot-1]
		}
		switch known := h.find(held); {
		case held >= p.Ballot: // phase 1 reports only lower ballots (Paxos Made Simple §2.2)
			held = 0
		case known != nil && inv.void(p.Slot, known): // the value's configuration has ended
			held = 0
		}
		if held <= ballot {
			n++
		}
	}
	return n
}
