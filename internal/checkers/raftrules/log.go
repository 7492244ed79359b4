package raftrules

import (
	"cmp"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
)

// entry is a log entry as it was first reported by any server. All recorded logs that contain the
// entry share the same instance.
type entry struct {
	node.LogEntry
	by       node.ID
	previous uint64 // term of the preceding entry, or zero if unknown
	other    *entry // next entry in the list of entries seen at the same index
}

// equals reports whether current has the same term and command as e. Text is meant for display, so
// it is compared only if Command is empty.
func (e *entry) equals(current node.LogEntry) bool {
	return e != nil && e.Term == current.Term && cmp.Or(e.Command, e.Text) == cmp.Or(current.Command, current.Text)
}

// checkLog checks the changes that a handler call made to the server's log and commit index.
func (c *Checker) checkLog(s *step, elected bool) {
	kept := s.unchanged()
	lost := kept < uint64(len(s.log))
	if s.restarted {
		c.forgetUnannounced(s.server, kept)
	}
	c.checkChanges(s, kept)
	c.readEntries(s, kept)
	if c.reported.Missing != nil {
		return
	}
	c.checkSnapshot(s)
	known := len(c.committed)
	c.readCommitted(s)
	if elected {
		c.checkComplete(s.server, 1)
	}
	switch {
	case len(c.committed) > known:
		c.checkCommit(s, uint64(known+1))
	case lost:
		c.checkLoss(s, kept)
	}
}

// maxRechecks limits the number of uncommitted entries that are reread after each handler call, so
// that a long backlog does not slow the run down.
const maxRechecks = 16

// unchanged returns the length of the log prefix that a handler call left unchanged. Rereading the
// whole log after every call would be too slow, so it checks only the end of the log, the entries
// that are being committed, and the entries that a leader may overwrite.
func (s *step) unchanged() uint64 {
	first := s.status.First
	kept := min(uint64(len(s.log)), s.status.Last)
	if s.restarted || first < s.before.First {
		return s.firstDifference(first, kept) - 1
	}
	if s.keepsLeading() && s.status.Last == s.before.Last && s.status.Committed == s.before.Committed && s.status.Applied == s.before.Applied {
		return kept // a leader whose indexes have not moved is the common case; its log is reread when they do
	}
	for kept >= first && !s.log[kept-1].equals(s.reader.LogEntry(kept)) {
		kept--
	}
	if kept < first {
		return kept
	}
	from := max(first, s.committed+1)
	to := min(max(from-1, s.status.Committed, s.status.Applied), kept-1)
	for n := 0; n < maxRechecks && to+1 < kept && s.mayReplace(s.log[to]); n++ {
		to++
	}
	if index := s.firstDifference(from, to); index <= to {
		return index - 1
	}
	return kept
}

// mayReplace reports whether a leader might overwrite the server's uncommitted entry e, which is
// possible if the server is following a leader of a later term than e's.
func (s *step) mayReplace(e *entry) bool {
	return s.status.Role != node.LeaderRole && s.status.Role != node.CandidateRole && e != nil && e.Term < s.status.Term
}

// firstDifference returns the first index between from and to at which the server's log differs
// from the checker's copy, or to+1 if there is no such index.
func (s *server) firstDifference(from, to uint64) uint64 {
	for index := from; index <= to; index++ {
		if !s.log[index-1].equals(s.reader.LogEntry(index)) {
			return index
		}
	}
	return to + 1
}

// checkChanges checks that a server was allowed to overwrite or remove the log entries after index
// kept. A leader may only append to its log, and no server may change entries that it has
// committed.
func (c *Checker) checkChanges(s *step, kept uint64) {
	if kept >= uint64(len(s.log)) || s.log[kept] == nil {
		return
	}
	if s.keepsLeading() {
		c.violate(LeaderAppendOnly, advice{}, "%s, the leader of term %d, overwrites or deletes entry %d (%s) in its own log", s.id, s.status.Term, blame.Index(kept+1), s.log[kept])
	}
	if kept < s.committed {
		c.violate(CommittedNeverChange, advice{}, "%s overwrites or deletes entry %d (%s), which it has already committed", s.id, blame.Index(kept+1), s.log[kept])
	}
}

// readEntries updates the checker's copy of a server's log by rereading the entries after index
// kept.
func (c *Checker) readEntries(s *step, kept uint64) {
	s.log = s.log[:kept]
	for index := kept + 1; index <= s.status.Last; index++ {
		if index < s.status.First {
			s.log = append(s.log, nil)
			continue
		}
		current := s.reader.LogEntry(index)
		c.noteEntry(s.reader, current)
		previous := uint64(0)
		if index > s.status.First {
			previous = s.log[index-2].Term
		}
		s.log = append(s.log, c.match(s.id, index, current, previous))
	}
}

// match checks Log Matching for a server's new entry, and returns the shared record for that entry.
// By induction, it is enough to compare the entry and the term of its predecessor with any earlier
// entry of the same index and term (§5.3).
func (c *Checker) match(id node.ID, index uint64, current node.LogEntry, previous uint64) *entry {
	known := c.find(index, current.Term)
	if known != nil && known.equals(current) {
		known.previous = cmp.Or(known.previous, previous)
		if previous != 0 && previous != known.previous {
			c.violate(LogMatching, advice{}, "%s has entry %d (%s) after an entry from term %d, but on %s it followed an entry from term %d", id, blame.Index(index), known, previous, known.by, known.previous)
		}
		return known
	}
	for uint64(len(c.entries)) < index {
		c.entries = append(c.entries, nil)
	}
	added := &entry{LogEntry: current, by: id, previous: previous, other: c.entries[index-1]}
	c.entries[index-1] = added
	if known != nil {
		c.violate(LogMatching, advice{}, "%s has entry %d (%s), but %s had a different command with the same index and term (%s)", id, blame.Index(index), added, known.by, known)
	}
	return added
}

// find returns the entry with the given index and term, or nil if no log has ever contained it.
func (c *Checker) find(index, term uint64) *entry {
	if index > uint64(len(c.entries)) {
		return nil
	}
	e := c.entries[index-1]
	for e != nil && e.Term != term {
		e = e.other
	}
	return e
}

// TermBefore returns the term of the entry that precedes the entry with the given index and term,
// or zero if it is unknown.
func (c *Checker) TermBefore(index, term uint64) uint64 {
	if e := c.find(index, term); e != nil {
		return e.previous
	}
	return 0
}

// checkSnapshot checks that the first entry after a new snapshot is a valid successor of the
// snapshot's last entry.
func (c *Checker) checkSnapshot(s *step) {
	first := s.status.First
	if first == 1 || first <= s.before.First || first > s.status.Last {
		return
	}
	included, next := c.committedAt(first-1), s.log[first-1]
	if included != nil && next.previous != 0 && next.previous != included.Term {
		c.violate(LogMatching, discardSuffix, "%s has entry %d (%s) after a snapshot that ends in term %d, but on %s it followed an entry from term %d", s.id, blame.Index(first), next, included.Term, next.by, next.previous)
	}
}
