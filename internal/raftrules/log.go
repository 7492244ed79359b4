package raftrules

import (
	"cmp"

	"quorumlab/node"
)

// entry is an entry as a server has shown it first. All logs that have it share it.
type entry struct {
	node.LogEntry
	by       node.ID
	previous uint64 // the term of the entry before it; zero if that is unknown
	other    *entry // at the same index
}

// equals reports whether a server shows this entry. Text is only for people, unless there is no Command.
func (e *entry) equals(current node.LogEntry) bool {
	return e != nil && e.Term == current.Term && cmp.Or(e.Command, e.Text) == cmp.Or(current.Command, current.Text)
}

// checkLog checks what a step has done to the server's log and commit index.
func (c *Checker) checkLog(s *step, elected bool) {
	kept := s.unchanged()
	lost := kept < uint64(len(s.log))
	if s.restarted {
		c.forgetUnannounced(s.server, kept)
	}
	c.checkChanges(s, kept)
	c.readEntries(s, kept)
	if c.reported.missing != nil {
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
		c.checkLoss(s)
	}
}

// maxRechecks limits the entries that each step reads again, so that a long backlog doesn't make a run slow.
const maxRechecks = 16

// unchanged returns the number of entries at the start of the log that are as they were. To read the whole log after each
// step would take too long. It reads the end, the entries that are being committed, and those that a leader may replace.
func (s *step) unchanged() uint64 {
	first := s.status.First
	kept := min(uint64(len(s.log)), s.status.Last)
	if s.restarted || first < s.before.First {
		return s.firstDifference(first, kept) - 1
	}
	if s.keepsLeading() && s.status.Last == s.before.Last && s.status.Committed == s.before.Committed && s.status.Applied == s.before.Applied {
		return kept // most steps of a run; the next change reads the log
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

// mayReplace reports whether an uncommitted entry can conflict with those of the server's leader.
func (s *step) mayReplace(e *entry) bool {
	return s.status.Role != node.LeaderRole && s.status.Role != node.CandidateRole && e != nil && e.Term < s.status.Term
}

// firstDifference returns the first index in a range at which the log has changed, or the index after the range.
func (s *server) firstDifference(from, to uint64) uint64 {
	for index := from; index <= to; index++ {
		if !s.log[index-1].equals(s.reader.LogEntry(index)) {
			return index
		}
	}
	return to + 1
}

// checkChanges checks that the server may change or remove the entries after those that it has kept.
func (c *Checker) checkChanges(s *step, kept uint64) {
	if kept >= uint64(len(s.log)) || s.log[kept] == nil {
		return
	}
	if s.keepsLeading() {
		c.violate(LeaderAppendOnly, advice{}, "%s, the leader of term %d, changes or removes entry %d (%s) of its own log", s.id, s.status.Term, kept+1, s.log[kept])
	}
	if kept < s.committed {
		c.violate(CommittedNeverChange, advice{}, "%s changes or removes entry %d (%s), which it has committed", s.id, kept+1, s.log[kept])
	}
}

// readEntries copies the entries after those that the server has kept.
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

// match compares a new entry of a server with the one that other logs have at this index and term.
// By induction, it is enough to compare the entry itself and the term before it (§5.3).
func (c *Checker) match(id node.ID, index uint64, current node.LogEntry, previous uint64) *entry {
	known := c.find(index, current.Term)
	if known != nil && known.equals(current) {
		known.previous = cmp.Or(known.previous, previous)
		if previous != 0 && previous != known.previous {
			c.violate(LogMatching, advice{}, "%s has entry %d (%s) after an entry of term %d, but %s had it after one of term %d", id, index, known, previous, known.by, known.previous)
		}
		return known
	}
	for uint64(len(c.entries)) < index {
		c.entries = append(c.entries, nil)
	}
	added := &entry{LogEntry: current, by: id, previous: previous, other: c.entries[index-1]}
	c.entries[index-1] = added
	if known != nil {
		c.violate(LogMatching, advice{}, "%s has entry %d (%s), but %s had another command with this index and term (%s)", id, index, added, known.by, known)
	}
	return added
}

// find returns the entry with an index and a term, or nil if no log has had it.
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

// TermBefore returns the term of the entry before a given one, or zero if no log has shown it.
func (c *Checker) TermBefore(index, term uint64) uint64 {
	if e := c.find(index, term); e != nil {
		return e.previous
	}
	return 0
}

// checkSnapshot checks that the entry after a new snapshot belongs behind it.
func (c *Checker) checkSnapshot(s *step) {
	first := s.status.First
	if first == 1 || first <= s.before.First || first > s.status.Last {
		return
	}
	included, next := c.committedAt(first-1), s.log[first-1]
	if included != nil && next.previous != 0 && next.previous != included.Term {
		c.violate(LogMatching, discardSuffix, "%s has entry %d (%s) after a snapshot that ends in term %d, but %s had it after an entry of term %d", s.id, first, next, included.Term, next.by, next.previous)
	}
}
