package raft

// holding is a log that a disk held before it was damaged, and the newest term on that
// disk. Entries committed in later terms did not depend on this disk.
type holding struct {
	base Index
	log  []recordedEntry
	term Term
}

// checkRepairing records what damage may have taken, and checks that a repaired server
// has it all back. The repair counts once the disk holds it: after an earlier crash,
// the server finds the damage again, and until then it sends no message that depends on
// the repair.
//
// A server is repaired once everything that it may have stored is committed in its log,
// or once its log has an entry from a leader of a later term than any in which it voted
// or acknowledged entries (repair.go). The server doesn't always know what it had
// stored, but Invariants does.
func (inv *Invariants) checkRepairing(h *recorded, s *Server, restarted bool) error {
	switch {
	case s.Repairing():
		if restarted && s.loss != h.said { // otherwise it is the damage that it had found before
			h.lost, h.said = loss{s.loss.index, max(s.loss.term, h.voteOnDisk().term)}, s.loss
		}
		if restarted {
			h.held = append(h.held, h.holding())
		}
		h.repairing = true
		h.repaired = 0
		h.damaged = true
	case restarted:
		// The damage may be gone without a repair, as when a bit flips back. What the log
		// has now of its former entries then counts again. checkLog sees how much that is.
		h.durable = max(h.onDisk(), inv.needed(h))
		h.repairing = false
		h.said = loss{}
		h.held = nil
	case h.repairing && h.repaired == 0:
		h.repaired = s.journal.wal.Written()
		if s.CommitIndex() < h.lost.index && s.log.lastTerm() <= h.lost.term {
			return violation(repairedTruly, "server %d considers itself repaired, with commitIndex %d and a last entry of term %d, but it may have stored entries up to index %d and term %d",
				h.id, s.CommitIndex(), s.log.lastTerm(), h.lost.index, h.lost.term)
		}
		if i := inv.needed(h); i > 0 && (s.LastIndex() < i || s.log.base < i && s.log.term(i) != inv.commitment(i).of) {
			return violation(repairedTruly, "server %d considers itself repaired, but lacks the committed entry at index %d, which its disk had held: its log ends at %d, and its commitIndex is %d",
				h.id, i, s.LastIndex(), s.CommitIndex())
		}
	case h.repairing && s.journal.covers(h.repaired): // not in the event of the repair, whose write may have failed
		h.repairing = false
		h.repaired = 0
		h.lost = loss{}
		h.said = loss{}
		h.held = nil
	}
	return nil
}

// holding returns what the server's disk held before a restart.
func (rec *recorded) holding() holding {
	n := max(min(rec.onDisk(), rec.last()), rec.base) - rec.base
	return holding{rec.base, rec.log.slice(0, int(n)), rec.voteOnDisk().term}
}

// needed returns the highest committed index that a server's disk had held before it was
// damaged. These entries may be committed only because the server acknowledged them.
func (inv *Invariants) needed(h *recorded) (last Index) {
	for _, held := range h.held {
		i := min(held.base+Index(len(held.log)), inv.lastCommitted())
		for i > held.base && (inv.commitment(i).hash != held.log[i-held.base-1].hash || inv.commitment(i).term > held.term) {
			i--
		}
		last = max(last, i)
	}
	return last
}
