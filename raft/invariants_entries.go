package raft

// recordedEntry is the checker's summary of an entry in a server's log.
type recordedEntry struct {
	term Term
	hash uint64 // hash of the log up to and including this entry
}

// entryTable records the hash of every entry that has appeared in any log, keyed by index and term.
// It is optimised for the common case, in which only one term is ever seen at an index.
type entryTable struct {
	first blockList[recordedEntry] // the entry first seen at each index
	more  map[position]uint64
}

type position struct {
	index Index
	term  Term
}

func newEntryTable() entryTable { return entryTable{more: make(map[position]uint64)} }

// add records an entry's hash. If the entry at that index and term is already known, it
// returns the recorded hash instead.
func (t *entryTable) add(i Index, term Term, hash uint64) (known uint64, found bool) {
	if i > Index(t.first.length) {
		t.first.push(recordedEntry{term: term, hash: hash})
		return 0, false
	}
	if e := t.first.at(int(i - 1)); e.term == term {
		return e.hash, true
	}
	known, found = t.more[position{i, term}]
	if !found {
		t.more[position{i, term}] = hash
	}
	return known, found
}
