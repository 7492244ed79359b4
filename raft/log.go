package raft

// log is a server's in-memory copy of the replicated log. Entries up to base have been compacted
// into a snapshot.
//
// Terms never decrease along the log. Entries are immutable, because messages share their memory.
type log struct {
	base     Index // index of the entry before the first; zero if nothing was compacted
	baseTerm Term  // term of the entry at base
	entries  blockList[Entry]
	lent     lent
}

// lent caches the range of entries that was last returned by log.from, because the leader usually
// sends the same range to every follower.
type lent struct {
	first, last Index
	entries     []Entry
}

func (l *log) lastIndex() Index { return l.base + Index(l.entries.length) }

func (l *log) lastTerm() Term { return l.term(l.lastIndex()) }

// term returns the term of the entry at index i, which must be in the log or just
// before it.
func (l *log) term(i Index) Term {
	if i == l.base {
		return l.baseTerm
	}
	return l.at(i).Term
}

// at returns the entry at index i, which must be in the log.
func (l *log) at(i Index) *Entry { return l.entries.at(int(i - l.base - 1)) }

// from returns the entries from index first through last, limited to what fits in one message. The
// result shares memory with the log.
func (l *log) from(first, last Index) []Entry {
	if l.lent.first != first || l.lent.last != last {
		entries := l.entries.slice(l.places(first, last))
		n := chunk(entries)
		l.lent = lent{first, last, entries[:n:n]}
	}
	return l.lent.entries
}

// peek is like from, but its result is only valid until the log changes.
func (l *log) peek(first, last Index) []Entry {
	entries := l.entries.peek(l.places(first, last))
	return entries[:chunk(entries)]
}

// places converts the log indexes first through last to a half-open range of positions in
// l.entries, limited to the maximum number of entries in a message.
func (l *log) places(first, last Index) (begin, end int) {
	begin = int(first - l.base - 1)
	return begin, min(int(last-l.base), begin+maxChunkEntries)
}

// bytesAfter returns the total size of the commands after index.
func (l *log) bytesAfter(index Index) (bytes int) {
	for i := index + 1; i <= l.lastIndex(); i++ {
		bytes += len(l.at(i).Request.Command)
	}
	return bytes
}

func (l *log) append(entries ...Entry) { l.entries.add(entries) }

// truncate removes the entry at index first and all entries that follow it.
func (l *log) truncate(first Index) {
	l.entries.cut(int(first - l.base - 1))
	l.lent = lent{}
}

// compact discards the entries up to and including index.
func (l *log) compact(index Index) {
	if index <= l.base {
		return
	}
	term := l.term(index)
	l.entries.drop(int(index - l.base))
	l.base, l.baseTerm = index, term
	l.lent = lent{}
}

// reset empties the log, so that the next entry follows the given index and term.
func (l *log) reset(index Index, term Term) { *l = log{base: index, baseTerm: term} }

// matches reports whether the log has an entry with index i and term t. If so, the log is identical
// up to that entry to the log of the leader of term t (Log Matching, §5.3).
func (l *log) matches(i Index, t Term) bool {
	return i >= l.base && i <= l.lastIndex() && l.term(i) == t
}

// conflictIndex returns the index from which the leader should retry after a mismatch at index prev
// (end of §5.3).
func (l *log) conflictIndex(prev Index) Index {
	if prev > l.lastIndex() {
		return l.lastIndex() + 1
	}
	first := prev
	for first > l.base+1 && l.term(first-1) == l.term(prev) {
		first--
	}
	return first
}

// candidateIsUpToDate reports whether a log whose last entry has this index and term is at
// least as up-to-date as this one: its last term is higher, or it is equal and the log is at
// least as long (§5.4.1).
func (l *log) candidateIsUpToDate(lastIndex Index, lastTerm Term) bool {
	if lastTerm != l.lastTerm() {
		return lastTerm > l.lastTerm()
	}
	return lastIndex >= l.lastIndex()
}
