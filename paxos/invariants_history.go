package paxos

import "quorumlab/rsm"

// slotHistory is the record of one slot.
type slotHistory struct {
	proposals []proposed // one per ballot in which a server has accepted a value

	// Whether a quorum has accepted a value in one ballot, which value, and in which
	// ballot first.
	chosen bool
	value  uint64
	ballot Ballot
}

// proposed is the value of a ballot.
type proposed struct {
	ballot    Ballot
	request   rsm.Request
	value     uint64    // of the value
	durableAt serverSet // the servers that have durably accepted it
	forgotBy  serverSet // those of them that have lost it since to damage that they noticed; see lost
	since     Slot      // the configuration in which it was accepted, if that matters
}

// at returns the record of a slot.
func (inv *Invariants) at(slot Slot) *slotHistory {
	for slot > Slot(len(inv.history)) {
		inv.history = append(inv.history, slotHistory{})
	}
	return &inv.history[slot-1]
}

// compare checks an acceptor's proposal against the value of its ballot and the chosen
// value. A proposal without a ballot was not accepted here; it is checked when the
// server considers it chosen.
func (inv *Invariants) compare(m *machine, p Proposal) error {
	if p.Ballot == 0 {
		return nil
	}
	h, value := inv.at(p.Slot), digest(0, 0, p.Request)
	known := h.find(p.Ballot)
	switch {
	case known == nil:
		h.proposals = append(h.proposals,
			proposed{ballot: p.Ballot, request: p.Request, value: value, since: m.server.since()})
		known = &h.proposals[len(h.proposals)-1]
	case known.value != value:
		return violation(oneValue, m, "%v is accepted; another value was, in the same slot and ballot", p)
	}
	if h.chosen && p.Ballot > h.ballot && value != h.value && !inv.void(p.Slot, known) {
		return violation(chosenStands, m, "%v is accepted; another value was chosen in ballot %v", p, h.ballot)
	}
	return nil
}

// accepted records that an accepted value has become durable. This may make the value
// chosen.
func (inv *Invariants) accepted(m *machine, slot Slot, ballot Ballot) error {
	h := inv.at(slot)
	p := h.find(ballot)
	p.durableAt, p.forgotBy = p.durableAt.with(m.position), p.forgotBy.without(m.position)
	config, e := &m.server.config, inv.governing(m, slot)
	if inv.void(slot, p) || (p.durableAt&e.members).size() < quorum(config.Phase2Quorum, len(e.Servers)) {
		return nil
	}
	if h.chosen && p.value != h.value {
		return violation(chosenStands, m, "slot %d: different values are chosen in %v and %v", slot, h.ballot, ballot)
	}
	if h.chosen && ballot >= h.ballot {
		return nil
	}
	h.chosen = true
	h.value = p.value
	h.ballot = ballot
	for i := range h.proposals {
		if other := &h.proposals[i]; other.ballot > ballot && other.value != p.value && !inv.void(slot, other) {
			return violation(chosenStands, m, "slot %d: a value is chosen in ballot %v, another is proposed in %v",
				slot, ballot, other.ballot)
		}
	}
	return inv.advance(m)
}

// void reports whether a proposal belongs to a configuration that was stopped before
// its slot. Such a proposal never counts.
func (inv *Invariants) void(slot Slot, p *proposed) bool {
	if p.since == 0 || len(inv.electorates) == 0 {
		return false
	}
	return p.since < inv.electorates[inv.electorateOf(slot)].From
}

// lost checks what a server has lost in a restart. It may have lost accepted values if
// it knows that its disk is damaged (repair.go).
//
// The loss is recorded, because a repair doesn't restore the accepted value itself.
// Where the server has learned the chosen value, it isn't needed. Elsewhere it stays
// lost, so later checks must not expect it. This is harmless if the lost value can't
// help to choose anything any more, which is checked when the server is repaired.
func (inv *Invariants) lost(m *machine) error {
	for i := range inv.history {
		slot := Slot(i + 1)
		if slot <= m.server.Chosen() {
			continue
		}
		held := m.server.At(slot).Ballot
		for j := range inv.history[i].proposals {
			p := &inv.history[i].proposals[j]
			switch {
			case !p.durableAt.has(m.position) || p.forgotBy.has(m.position) || held >= p.ballot || inv.void(slot, p):
			case m.damaged:
				p.forgotBy = p.forgotBy.with(m.position)
			default:
				return violation(acceptanceStands, m, "slot %d was durably accepted in %v, after a restart there is %v",
					slot, p.ballot, m.server.At(slot))
			}
		}
	}
	return nil
}

// checkRepaired checks a server when it is repaired.
func (inv *Invariants) checkRepaired(m *machine) error {
	was := m.damaged
	m.damaged = m.server.Damaged()
	if !was || m.damaged {
		return nil
	}
	return inv.checkForgotten(m)
}

// checkForgotten checks a server that considers itself repaired. In slots whose chosen
// value it doesn't know, its lost values must not matter any more. Either it has accepted
// another in the same or a higher ballot, which is what it reports from now on. Or too few
// servers have accepted the value or still can, because the others have promised a higher
// ballot. This stays true, because promises never go down.
func (inv *Invariants) checkForgotten(m *machine) error {
	for i := int(m.server.Chosen()); i < len(inv.history); i++ {
		slot := Slot(i + 1)
		held := m.server.At(slot).Ballot
		for j := range inv.history[i].proposals {
			p := &inv.history[i].proposals[j]
			if p.forgotBy.has(m.position) && held < p.ballot && !inv.void(slot, p) && inv.open(m, slot, p) {
				return violation(acceptanceStands, m, "it takes itself for repaired; what it has forgotten of slot %d may be chosen in %v",
					slot, p.ballot)
			}
		}
	}
	return nil
}

// open reports whether a value may have been chosen in a ballot, or still can be.
func (inv *Invariants) open(m *machine, slot Slot, p *proposed) bool {
	e := inv.governing(m, slot)
	able := len(e.Servers)
	for i, other := range inv.machines {
		if e.members.has(i) && !p.durableAt.has(i) && other.durablePromise > p.ballot {
			able--
		}
	}
	return able >= quorum(m.server.config.Phase2Quorum, len(e.Servers))
}

// find returns the proposal of a ballot, or nil. It searches the newest first.
func (h *slotHistory) find(b Ballot) *proposed {
	for i := len(h.proposals) - 1; i >= 0; i-- {
		if h.proposals[i].ballot == b {
			return &h.proposals[i]
		}
	}
	return nil
}
