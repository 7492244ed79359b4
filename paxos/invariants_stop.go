package paxos

// This file contains the invariant checks for membership changes that stop their configuration
// (ByStop). The rules are explained in stop.go.

// checkStopped checks that no value has been chosen after the stop command that ends the chosen
// prefix.
func (inv *Invariants) checkStopped(m *machine) error {
	if m.server.config.Reconfiguration != ByStop {
		return nil
	}
	for i := int(inv.prefix); i < len(inv.history); i++ {
		if h := &inv.history[i]; h.chosen {
			return violation(beyondStop, m,
				"a stop command was chosen in slot %d, but slot %d had already been chosen in ballot %v",
				inv.prefix, Slot(i+1), h.ballot)
		}
	}
	return nil
}

// checkStops checks that a proposer proposes nothing after its own stop command until that command
// is chosen.
func (inv *Invariants) checkStops(m *machine, p Proposal) error {
	for _, stop := range inv.stops {
		if stop.Ballot == p.Ballot && stop.Slot < p.Slot && stop.Slot > inv.prefix {
			return violation(beyondStop, m,
				"proposed a value for slot %d in ballot %v before its stop command in slot %d was chosen",
				p.Slot, p.Ballot, stop.Slot)
		}
	}
	if m.server.config.Reconfiguration == ByStop && isStop(p) {
		inv.stops = append(inv.stops, p)
	}
	return nil
}

// checkOpenStops checks that a stop command and a value in a later slot cannot both be chosen. No
// value may be proposed after a stop command from a lower ballot that could still be chosen.
// Conversely, no stop command may be proposed before a value from a lower ballot that could still
// be chosen.
func (inv *Invariants) checkOpenStops(m *machine, p Proposal) error {
	if m.server.config.Reconfiguration != ByStop || inv.at(p.Slot).chosen {
		return nil
	}
	for _, stop := range inv.stops {
		if stop.Ballot >= p.Ballot || stop.Slot >= p.Slot || stop.Slot <= inv.prefix {
			continue
		}
		if known := inv.at(stop.Slot).find(stop.Ballot); !inv.void(stop.Slot, known) && inv.open(m, stop.Slot, known) {
			return violation(beyondStop, m, "proposed %v, although the stop command in slot %d could still be chosen in ballot %v",
				p, stop.Slot, stop.Ballot)
		}
	}
	if !isStop(p) {
		return nil
	}
	for i := int(p.Slot); i < len(inv.history); i++ {
		slot := Slot(i + 1)
		for j := range inv.history[i].proposals {
			after := &inv.history[i].proposals[j]
			if after.ballot < p.Ballot && !inv.void(slot, after) && inv.open(m, slot, after) {
				return violation(beyondStop, m,
					"proposed the stop command %v, although a value for the later slot %d could still be chosen in ballot %v",
					p, slot, after.ballot)
			}
		}
	}
	return nil
}

func isStop(p Proposal) bool {
	_, stop := membershipOf(p.Request)
	return stop
}

// checkVoided checks an acceptor that has restarted or learned of a new configuration. In that
// configuration's slots, the acceptor must not hold values that it accepted in an earlier
// configuration. Nor may it hold values from a configuration that it does not know about, because
// leaders would ignore them.
func (inv *Invariants) checkVoided(m *machine) error {
	s := m.server
	if s.since() == m.since {
		return nil
	}
	m.since = s.since()
	for slot := s.Chosen() + 1; slot <= s.Last(); slot++ {
		p := s.At(slot)
		if p.Ballot == 0 {
			continue
		}
		if known := inv.at(slot).find(p.Ballot); known.since != m.since {
			return violation(heldInForce, m,
				"is in the configuration that starts at slot %d, but still holds %v, which it accepted in the configuration that starts at slot %d",
				m.since, p, known.since)
		}
	}
	return nil
}
