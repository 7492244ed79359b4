package raft

import "quorumlab/node"

// Checks of logs. The hash of an entry covers the entry and all before it. If two such
// hashes are equal, the logs are equal up to there.

// last returns the index of the last entry in the recorded log.
func (rec *recorded) last() Index { return rec.base + Index(rec.log.length) }

func (rec *recorded) at(i Index) *recordedEntry { return rec.log.at(int(i - rec.base - 1)) }

// hash returns the hash of the recorded log up to index i. Before the first entry, that
// is the hash of the committed entries.
func (inv *Invariants) hash(h *recorded, i Index) uint64 {
	switch {
	case i > h.base:
		return h.at(i).hash
	case i == 0:
		return 0
	}
	return inv.commitment(i).hash
}

// lastCommitted returns the index of the last committed entry.
func (inv *Invariants) lastCommitted() Index { return Index(inv.committed.length) }

// commitment returns the record of the committed entry at an index.
func (inv *Invariants) commitment(i Index) *committedEntry { return inv.committed.at(int(i - 1)) }

// holds reports whether the recorded entry at index i is e, if all entries before it
// are unchanged.
func (inv *Invariants) holds(h *recorded, i Index, e Entry) bool {
	known := h.at(i)
	return known.term == e.Term && known.hash == chainHash(inv.hash(h, i-1), &e)
}

// checkLog updates the record of a server's log.
func (inv *Invariants) checkLog(h *recorded, s *Server, restarted bool) error {
	if restarted || !h.continues(s) {
		if err := inv.reconsider(h, s, restarted); err != nil {
			return err
		}
	}
	h.settle(&s.journal)
	last := s.LastIndex()
	if restarted {
		h.writing = append(h.writing[:0], extent{s.journal.wal.Written(), last})
	}
	if h.last() == last {
		return nil
	}
	if !restarted {
		h.writing = append(h.writing, extent{s.journal.wal.Written(), last})
	}
	for i := h.last() + 1; i <= last; i++ {
		if err := inv.checkAdded(h, s, i); err != nil {
			return err
		}
		if err := inv.checkSource(h, s, i, restarted); err != nil {
			return err
		}
	}
	h.newest = s.Entry(last)
	return nil
}

// settle updates how much of the log is on the disk. It relies on what was written
// when, not on what the server believes. The entries that a server has read after a
// restart are durable, though the server itself may only rely on them after another
// sync.
func (rec *recorded) settle(j *journal) {
	done := 0
	for ; done < len(rec.writing) && j.covers(rec.writing[done].records); done++ {
		rec.durable = max(rec.durable, rec.writing[done].last)
	}
	if done > 0 {
		rec.writing = append(rec.writing[:0], rec.writing[done:]...)
	}
}

// onDisk returns up to which index a server's disk holds its log. It looks again,
// because a server that has stopped may have synced more in its last event, which was
// not checked.
func (rec *recorded) onDisk() Index {
	if rec.server != nil && len(rec.writing) > 0 {
		rec.settle(&rec.server.journal)
	}
	return rec.durable
}

// checkDurable: a server considers no entry durable that its disk doesn't hold. As leader, it would
// count itself for such an entry. That does harm only after several coincidences, so the belief itself
// is checked.
func (rec *recorded) checkDurable(s *Server) error {
	believed := s.journal.durable
	if believed <= rec.durable {
		return nil
	}
	rec.settle(&s.journal)
	if believed > max(rec.durable, s.snapshot.index) {
		return violation(durableIsTrue, "server %d considers its log durable up to index %d, but its disk holds it only up to %d", rec.id, believed, rec.durable)
	}
	return nil
}

// cut notes that entries behind an index are neither on the disk nor being written.
func (rec *recorded) cut(index Index) {
	rec.durable = min(rec.durable, index)
	for i := range rec.writing {
		rec.writing[i].last = min(rec.writing[i].last, index)
	}
}

// checkSource checks where a new entry at the end of a server's log comes from. The
// leader itself adds entries of its own term. A follower adds only entries that the
// leader of its term holds.
func (inv *Invariants) checkSource(h *recorded, s *Server, i Index, restarted bool) error {
	switch {
	case restarted:
		return nil // read from its disk
	case s.role == Leader:
		if s.log.term(i) != s.currentTerm {
			return violation(followersFollow, "server %d, leader of term %d, added an entry of term %d at index %d", h.id, s.currentTerm, s.log.term(i), i)
		}
		return nil
	}
	r, found := inv.leaders[s.currentTerm]
	if !found {
		return violation(followersFollow, "server %d added the entry at index %d in term %d, which has no leader", h.id, i, s.currentTerm)
	}
	if leader := inv.leading(r.leader, s.currentTerm); leader != nil && (i > leader.last() || inv.hash(leader, i) != h.at(i).hash) {
		return violation(followersFollow, "server %d added an entry at index %d that server %d, the leader of its term %d, does not hold",
			h.id, i, r.leader, s.currentTerm)
	}
	return nil
}

// leading returns the record of the leader of a term, or nil if it is no longer the
// leader.
func (inv *Invariants) leading(id node.ID, term Term) *recorded {
	if h := inv.recorded(id); h.role == Leader && h.term == term {
		return h
	}
	return nil
}

// continues reports whether a server's log is unchanged or has only grown. This is
// nearly always so. It compares where the log begins, and whether the former last entry
// is still the same.
func (rec *recorded) continues(s *Server) bool {
	return s.log.base == rec.base && s.LastIndex() >= rec.last() && (rec.log.length == 0 || sameEntry(&rec.newest, s.log.at(rec.last())))
}

// sameEntry reports whether two entries are the same, including the memory of the
// command.
func sameEntry(a, b *Entry) bool {
	return a.Term == b.Term && a.Configuration == b.Configuration &&
		a.Request.Client == b.Request.Client && a.Request.Sequence == b.Request.Sequence &&
		len(a.Request.Command) == len(b.Request.Command) &&
		(len(a.Request.Command) == 0 || &a.Request.Command[0] == &b.Request.Command[0])
}

// reconsider finds out how much of a log's record is still valid, and removes the rest.
func (inv *Invariants) reconsider(h *recorded, s *Server, restarted bool) error {
	base := s.FirstIndex() - 1
	if base > inv.lastCommitted() {
		return violation(snapshotSafety, "server %d compacted its log up to index %d, but only %d entries are committed",
			h.id, base, inv.committed.length)
	}
	if base > 0 && (restarted || base != h.base) && s.log.baseTerm != inv.commitment(base).of {
		return violation(logMatching, "server %d: its log begins after an entry of term %d at index %d, where one of term %d was committed",
			h.id, s.log.baseTerm, base, inv.commitment(base).of)
	}
	if restarted || base < h.base { // the log of a restarted server is read from the beginning
		h.base = base
		h.log = blockList[recordedEntry]{}
		h.agrees = 0
		h.durable = min(h.onDisk(), s.LastIndex())
	} else {
		kept := min(h.last(), s.LastIndex())
		for kept > base && kept > h.base && !inv.holds(h, kept, s.Entry(kept)) {
			kept--
		}
		kept = max(kept, min(base, h.last()))
		if err := inv.checkRemoved(h, s, kept+1); err != nil {
			return err
		}
		h.log.cut(int(kept - h.base))
		h.agrees = min(h.agrees, kept)
		h.cut(kept)
		if base > h.base { // the log was compacted, or replaced by a snapshot
			h.log.drop(min(int(base-h.base), h.log.length))
			h.base = base
			// The snapshot is on the disk. The disk must also record that the log
			// begins after it. Otherwise, if the snapshot is damaged later, nothing
			// shows that there was one.
			h.writing = append(h.writing, extent{s.journal.wal.Written(), base})
		}
	}
	h.forgetConfigurations()
	if last := h.last(); last > h.base {
		h.newest = s.Entry(last)
	}
	return nil
}

// checkRemoved checks that the server was allowed to remove its entries from index
// first on. "A leader never overwrites or deletes entries in its log" (Figure 3). A
// follower removes only entries that conflict with its leader's log (§5.3). So it never
// removes a committed entry, because its leader has that too.
//
// There is one exception, because only leaders of "higher-numbered terms" than the one
// in which the entry was committed must have it (Leader Completeness). A server that
// was down in that term may receive messages from the leader of an earlier term, and
// has to follow it. This is harmless: the servers that committed the entry are already
// in the later term and ignore the earlier leader.
func (inv *Invariants) checkRemoved(h *recorded, s *Server, first Index) error {
	if first > h.last() {
		return nil
	}
	if s.role == Leader && h.role == Leader && s.currentTerm == h.term {
		return violation(leaderAppendOnly, "server %d, leader of term %d, removed the entry at index %d", h.id, s.currentTerm, first)
	}
	if inv.holdsCommitted(h, first) && inv.commitment(first).term <= s.currentTerm {
		return violation(stateMachineSafety, "server %d removed the committed entry at index %d", h.id, first)
	}
	if r, found := inv.leaders[s.currentTerm]; found {
		if leader := inv.leading(r.leader, s.currentTerm); leader != nil && first <= leader.last() && inv.hash(leader, first) == inv.hash(h, first) {
			return violation(followersFollow, "server %d removed the entry at index %d, though server %d, the leader of its term %d, holds it",
				h.id, first, r.leader, s.currentTerm)
		}
	}
	return nil
}

// checkAdded records the next entry, at index i. "If two logs contain an entry with the
// same index and term, then the logs are identical in all entries up through the given
// index" (Figure 3).
func (inv *Invariants) checkAdded(h *recorded, s *Server, i Index) error {
	e := s.log.at(i)
	hash := chainHash(inv.hash(h, i-1), e)
	if other, found := inv.known.add(i, e.Term, hash); found && other != hash {
		return violation(logMatching, "server %d: entry %v at index %d, or what precedes it, differs from another log's entry of that term",
			h.id, e, i)
	}
	if e.Term < s.log.term(i-1) || e.Term > s.currentTerm {
		return violation(termsNeverGoDown, "server %d in term %d: entry %v at index %d follows one of term %d",
			h.id, s.currentTerm, e, i, s.log.term(i-1))
	}
	h.log.push(recordedEntry{term: e.Term, hash: hash})
	if e.Configuration != nil {
		if err := h.checkStep(i, e.Configuration); err != nil {
			return err
		}
		if err := h.checkChange(s, i); err != nil {
			return err
		}
		h.configurations = append(h.configurations, configured{index: i, Configuration: e.Configuration})
	}
	return nil
}
