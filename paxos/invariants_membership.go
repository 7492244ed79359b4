package paxos

import (
	"slices"

	"quorumlab/rsm"
)

// electorate is the record of a membership.
type electorate struct {
	Membership
	members serverSet // by position among the recorded machines
}

// governing returns the acceptors of a slot, as far as the chosen values determine
// them.
func (v *Invariants) governing(m *machine, slot Slot) *electorate {
	if len(v.electorates) == 0 {
		first := Membership{From: 1, Servers: m.server.config.Servers}
		v.electorates = []electorate{{first, v.positions(first)}}
	}
	return &v.electorates[v.electorateOf(slot)]
}

// electorateOf finds the electorate of a slot.
func (v *Invariants) electorateOf(slot Slot) int {
	i := len(v.electorates) - 1
	for i > 0 && v.electorates[i].From > slot {
		i--
	}
	return i
}

// positions returns the machines in a membership.
func (v *Invariants) positions(of Membership) (set serverSet) {
	for i, m := range v.machines {
		if slices.Contains(of.Servers, m.id) {
			set = set.with(i)
		}
	}
	return set
}

// meet adds a machine to the records.
func (v *Invariants) meet(m *machine) {
	v.machines = append(v.machines, m)
	for i := range v.electorates {
		v.electorates[i].members = v.positions(v.electorates[i].Membership)
	}
}

// advance moves the prefix over chosen slots, up to the first gap.
func (v *Invariants) advance(m *machine) error {
	for v.prefix < Slot(len(v.history)) && v.history[v.prefix].chosen {
		h := &v.history[v.prefix]
		v.prefix++
		chosen := h.find(h.ballot)
		if servers, ok := membershipOf(chosen.request); ok {
			next := Membership{From: v.prefix + m.server.config.lead(), Servers: servers}
			v.electorates = append(v.electorates, electorate{next, v.positions(next)})
			if err := v.checkStopped(m); err != nil {
				return err
			}
		}
		v.total = digest(v.total, v.prefix, chosen.request)
		v.totals = append(v.totals, v.total)
	}
	for len(v.stops) > 0 && v.stops[0].Slot <= v.prefix {
		v.stops = v.stops[1:]
	}
	return nil
}

// totalAt returns the digest of all chosen values up to a slot, if all of these slots
// are chosen.
func (v *Invariants) totalAt(slot Slot) (total uint64, ok bool) {
	switch {
	case slot == 0:
		return 0, true
	case slot > v.prefix:
		return 0, false
	}
	return v.totals[slot-1], true
}

// checkProposal checks a value that a proposer has accepted itself. A proposer may
// propose in a slot only when it knows the slot's acceptors, that is, when all values
// up to one window before it are chosen. It also needs the promises of these acceptors.
func (v *Invariants) checkProposal(m *machine, p Proposal) error {
	if p.Slot > v.prefix+Slot(m.server.config.Window) {
		return violation(beyondWindow, m, "slot %d is proposed, and chosen are those up to %d", p.Slot, v.prefix)
	}
	if err := v.checkStops(m, p); err != nil {
		return err
	}
	if known := v.at(p.Slot).find(p.Ballot); v.void(p.Slot, known) {
		// The proposer may not know that its configuration was stopped before this
		// slot. That is allowed: the other servers know it, and accept nothing from the
		// old configuration (stop.go). So this value is never chosen, and no later
		// proposer uses it. P2c doesn't apply. The slot's real acceptors have promised
		// nothing to a proposer that doesn't know them, so it needs the promises of the
		// old ones.
		return v.checkPrepared(m, &v.electorates[v.electorateOf(known.since)], p.Ballot, p.Slot)
	}
	if err := v.checkOpenStops(m, p); err != nil {
		return err
	}
	if err := v.checkAdopted(m, p); err != nil {
		return err
	}
	if len(v.electorates) < 2 {
		return nil // already checked when the server became leader
	}
	return v.checkPrepared(m, v.governing(m, p.Slot), p.Ballot, p.Slot)
}

// checkPrepared checks that a quorum of a slot's acceptors has durably promised a
// ballot.
func (v *Invariants) checkPrepared(m *machine, e *electorate, ballot Ballot, slot Slot) error {
	if n := v.promised(e, ballot).size(); n < quorum(m.server.config.Phase1Quorum, len(e.Servers)) {
		return violation(preparedByQuorum, m, "%v has, for slot %d, the durable promises of %d of %v",
			ballot, slot, n, e.Servers)
	}
	return nil
}

// promised returns the members of an electorate that have durably promised a ballot or
// a higher one.
func (v *Invariants) promised(e *electorate, ballot Ballot) (set serverSet) {
	for i, other := range v.machines {
		if e.members.has(i) && other.durablePromise >= ballot {
			set = set.with(i)
		}
	}
	return set
}

// checkMeeting checks, for each chosen value that a new leader doesn't know, that at
// least one of the acceptors that promised its ballot can have reported it. Slots with
// other acceptors are checked later, because the leader still has to ask them for
// promises.
func (v *Invariants) checkMeeting(m *machine, ballot Ballot) error {
	e := v.governing(m, m.server.Chosen()+1)
	promised := v.promised(e, ballot)
	for i := int(m.server.Chosen()); i < len(v.history); i++ {
		h, slot := &v.history[i], Slot(i+1)
		if v.governing(m, slot) != e {
			return nil
		}
		if h.chosen && h.find(h.ballot).durableAt&promised == 0 {
			return violation(quorumsMeet, m, "the servers that promised %v include none of those that chose a value in slot %d, in %v",
				ballot, slot, h.ballot)
		}
	}
	return nil
}

// checkAdopted is P2c of Paxos Made Simple §2.2. It can't see which promises the
// proposer has used. So it checks that there is a quorum whose reports allow the value.
func (v *Invariants) checkAdopted(m *machine, p Proposal) error {
	h, e := v.at(p.Slot), v.governing(m, p.Slot)
	value := digest(0, 0, p.Request)
	if p.Slot <= m.server.inheritedTo && !v.inherits(value, p) {
		return violation(adoptsHighest, m, "%v is proposed where the proposer must inherit, but no acceptor had accepted it there, and it is no no-op", p)
	}
	if h.chosen || len(h.proposals) == 1 {
		return nil // the first ballot's value is checked with the others; here it is the only one
	}
	promised := v.promised(e, p.Ballot)
	needed := quorum(m.server.config.Phase1Quorum, len(e.Servers))
	if v.upTo(promised, p, 0) >= needed {
		return nil // no promise had to report a value
	}
	for i := range h.proposals {
		other := &h.proposals[i]
		if other.ballot < p.Ballot && v.mayFollow(value, other) && v.upTo(promised, p, other.ballot) >= needed {
			return nil
		}
	}
	return violation(adoptsHighest, m, "%v is proposed, though others were accepted in lower ballots", p)
}

// inherits reports whether a new leader may propose a value in an inherited slot. An
// acceptor must have accepted it there in a lower ballot of a valid configuration, or
// it must be a no-op, which fills a hole.
func (v *Invariants) inherits(value uint64, p Proposal) bool {
	if value == noOp {
		return true
	}
	for i := range v.at(p.Slot).proposals {
		other := &v.at(p.Slot).proposals[i]
		if other.ballot < p.Ballot && other.value == value && !v.void(p.Slot, other) {
			return true
		}
	}
	return false
}

// noOp is the digest of a no-op.
var noOp = digest(0, 0, rsm.Request{})

// mayFollow reports whether a value may be proposed because of an earlier proposal: it
// is the same value, or a no-op that replaces a stop.
func (v *Invariants) mayFollow(value uint64, p *proposed) bool {
	if p.value == value {
		return true
	}
	_, stop := membershipOf(p.request)
	return stop && p.since != 0 && value == noOp
}

// upTo counts the members of a set that had accepted, in this slot and in ballots below
// the proposal's, nothing above the given ballot.
func (v *Invariants) upTo(set serverSet, p Proposal, ballot Ballot) (n int) {
	h := v.at(p.Slot)
	for i, other := range v.machines {
		if !set.has(i) {
			continue
		}
		held := Ballot(0)
		if p.Slot <= Slot(len(other.held)) {
			held = other.held[p.Slot-1]
		}
		if known := h.find(held); held >= p.Ballot || known != nil && v.void(p.Slot, known) {
			held = 0
		}
		if held <= ballot {
			n++
		}
	}
	return n
}
