package raft

// log is a server's copy of the replicated log, in memory. Entries before its beginning
// are in a snapshot.
//
// Terms never decrease along the log. Entries never change, because messages share
// their memory.
type log struct {
	base     Index // index of the entry before the first; zero if nothing was compacted
	baseTerm Term  // of that entry
	entries  blockList[Entry]
	lent     lent
}

// lent is the most recently shared part of the log. The leader usually sends the same
// part to the next follower.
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

// from returns the entries from index first to last, but no more than fit into one
// message. They share the log's memory.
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

// places returns where the entries from index first to last are, up to the limit of a message.
func (l *log) places(first, last Index) (begin, end int) {
	begin = int(first - l.base - 1)
	return begin, min(int(last-l.base), begin+maxChunkEntries)
}

// bytesAfter returns the length of the commands after an index.
func (l *log) bytesAfter(index Index) (bytes int) {
	for i := index + 1; i <= l.lastIndex(); i++ {
		bytes += len(l.at(i).Request.Command)
	}
	return bytes
}

func (l *log) append(entries ...Entry) { l.entries.add(entries) }

// truncate removes the entries from index first on.
func (l *log) truncate(first Index) {
	l.entries.cut(int(first - l.base - 1))
	l.lent = lent{}
}

// compact removes the entries up to an index in the log.
func (l *log) compact(index Index) {
	if index <= l.base {
		return
	}
	term := l.term(index)
	l.entries.drop(int(index - l.base))
	l.base, l.baseTerm = index, term
	l.lent = lent{}
}

// reset makes the log empty, with its next entry after an index.
func (l *log) reset(index Index, term Term) { *l = log{base: index, baseTerm: term} }

// matches reports whether the log has an entry with this index and term. If so, it
// equals the log of that term's leader up to there (Log Matching, §5.3).
func (l *log) matches(i Index, t Term) bool {
	return i >= l.base && i <= l.lastIndex() && l.term(i) == t
}

// conflictIndex returns where the leader should continue if its entry at index prev
// doesn't match (end of §5.3).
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
