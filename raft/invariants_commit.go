package raft

import (
	"slices"

	"quorumlab/node"
)

// committedEntry is an entry that a server has committed.
type committedEntry struct {
	hash uint64 // hash of the log up to and including this entry
	term Term   // term in which the entry was committed
	of   Term   // term in which the entry was created
}

// holdsCommitted reports whether a server's log holds the committed entry at index i.
func (inv *Invariants) holdsCommitted(h *recorded, i Index) bool {
	return i <= inv.lastCommitted() && i <= h.last() && inv.hash(h, i) == inv.commitment(i).hash
}

// checkCommit checks a server's commitIndex, and that a committed entry never changes on any
// server.
func (inv *Invariants) checkCommit(h *recorded, s *Server, restarted bool) error {
	index := s.CommitIndex()
	if !restarted && index < h.commitIndex {
		return violation(commitNeverDown, "server %d decreased its commitIndex from %d to %d", h.id, h.commitIndex, index)
	}
	if index > s.LastIndex() {
		return violation(stateMachineSafety, "server %d has commitIndex=%d, but its last log index is %d", h.id, index, s.LastIndex())
	}
	before := inv.lastCommitted()
	switch {
	case index <= before:
	// check the previous role too, because a leader may commit and step down in one handler call
	case s.role != Leader && h.role != Leader:
		return violation(stateMachineSafety,
			"server %d is not the leader, but advanced commitIndex to %d before any leader committed that index",
			h.id, index)
	case s.log.term(index) != s.currentTerm:
		// A later leader might not have this entry (Figure 8).
		return violation(stateMachineSafety,
			"server %d advanced commitIndex to %d in term %d, but that entry is from term %d and could still be overwritten",
			h.id, index, s.currentTerm, s.log.term(index))
	}
	if known := min(index, before); known > h.agrees {
		if !inv.holdsCommitted(h, known) {
			return violation(stateMachineSafety,
				"server %d committed a log that differs from the committed entries at or before its term %d entry at index %d",
				h.id, s.log.term(known), known)
		}
		h.agrees = known
	}
	for i := before + 1; i <= index; i++ {
		inv.committed.push(committedEntry{hash: h.at(i).hash, term: s.currentTerm, of: h.at(i).term})
	}
	if index > before {
		for _, c := range h.configurations {
			if c.index > before && c.index <= index {
				inv.members = append(inv.members, c)
			}
		}
		if err := inv.checkOtherLeaders(h, s.currentTerm); err != nil {
			return err
		}
	}
	switch {
	case index > before:
		// Try the previous configuration first, because the same handler call may have changed the
		// configuration after committing the entry.
		if was := h.configuration; !restarted && was != nil && inv.holdMajority(was) {
			inv.quorum = was
			return nil
		}
		inv.quorum = s.configuration().Configuration
	case !restarted || before == 0:
		return nil
	}
	if !inv.holdMajority(inv.quorum) {
		return violation(committedMajority,
			"the entry at index %d is committed, but is not durable on a majority of %v (detected at server %d)",
			inv.lastCommitted(), inv.quorum, h.id)
	}
	return nil
}

// holdMajority reports whether a majority of c stores all committed entries durably (§5.3). This
// must hold when an entry is committed, and must still hold after a restart, because a server must
// never lose an entry that it has acknowledged.
func (inv *Invariants) holdMajority(c *Configuration) bool {
	last := inv.lastCommitted()
	for _, group := range [][]node.ID{c.Voters, c.Old} {
		holders := 0
		for _, other := range inv.servers {
			if !slices.Contains(group, other.id) {
				continue
			}
			storesDurably := inv.holdsCommitted(other, last) && other.onDisk() >= last
			// Count a server that is being repaired, because it stored the entries before the
			// corruption.
			if storesDurably || other.repairing {
				holders++
			}
		}
		if len(group) > 0 && holders < majority(len(group)) {
			return false
		}
	}
	return true
}

// checkApplied checks State Machine Safety: "if a server has applied a log entry at a given index
// to its state machine, no other server will ever apply a different log entry for the same index"
// (Figure 3). It does so by checking that the server has applied only committed entries.
func (inv *Invariants) checkApplied(h *recorded, s *Server, restarted bool) error {
	index := s.LastApplied()
	switch {
	case !restarted && index < h.lastApplied:
		return violation(stateMachineSafety, "server %d decreased its lastApplied from %d to %d", h.id, h.lastApplied, index)
	case index > s.CommitIndex():
		return violation(stateMachineSafety, "server %d has lastApplied=%d, which is beyond its commitIndex", h.id, index)
	case index > 0 && s.appliedHash != inv.commitment(index).hash:
		return violation(stateMachineSafety,
			"the entries that server %d applied up to index %d differ from the committed entries",
			h.id, index)
	}
	h.lastApplied, h.appliedHash = index, s.appliedHash
	return nil
}
