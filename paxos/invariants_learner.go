package paxos

import "quorumlab/rsm"

// checkChosen checks the slots that a server newly considers chosen.
func (inv *Invariants) checkChosen(m *machine) error {
	chosen := m.server.Chosen()
	if chosen < m.chosen {
		return violation(chosenNeverDown, m, "highest chosen slot decreased from %d to %d", m.chosen, chosen)
	}
	for m.chosen < chosen {
		m.chosen++
		if m.chosen < m.server.First() {
			continue // the slot has been compacted into a snapshot
		}
		p := m.server.At(m.chosen)
		if p.Slot == 0 {
			return violation(noHole, m, "considers slot %d chosen, but has no value for it", m.chosen)
		}
		if h := inv.at(m.chosen); !h.chosen {
			return violation(chosenByQuorum, m, "considers %v chosen, but no quorum has accepted that value in a single ballot", p)
		} else if digest(0, 0, p.Request) != h.value {
			return violation(agreement, m, "considers %v chosen, but a different value was chosen in ballot %v", p, h.ballot)
		}
	}
	return nil
}

// checkApplied checks that a server has applied exactly the chosen values, in slot order.
func (inv *Invariants) checkApplied(m *machine) error {
	applied, total := m.server.Applied()
	if applied < m.applied {
		return violation(appliedNeverDown, m, "highest applied slot decreased from %d to %d", m.applied, applied)
	}
	m.applied = applied
	if applied > m.chosen {
		return violation(noHole, m, "applied slot %d, but knows the chosen values only up to slot %d", applied, m.chosen)
	}
	if right, ok := inv.totalAt(applied); !ok || total != right {
		return violation(agreement, m, "the commands applied up to slot %d differ from the chosen values", applied)
	}
	return nil
}

// checkSnapshot checks that a server's new snapshot equals all other snapshots of the same slot.
func (inv *Invariants) checkSnapshot(m *machine) error {
	// an on-disk snapshot may be read only by the server itself
	if m.server.snapshotAt == m.snapshot || m.server.config.SnapshotFileBytes > 0 {
		return nil
	}
	at, content := m.server.Snapshot()
	m.snapshot = at
	value := digest(0, at, rsm.Request{Command: content})
	if known, ok := inv.snapshots[at]; ok && known != value {
		return violation(snapshotsAgree, m, "its snapshot at slot %d differs from another server's snapshot at that slot", at)
	}
	inv.snapshots[at] = value
	return nil
}
