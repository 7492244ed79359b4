package exam

import (
	"cmp"
	"slices"
)

// Log has the terms of the entries of a log. It never changes, so logs can share their memory.
type Log []uint64

// At returns the term at an index, which counts from 1. It returns zero if there is no entry.
func (l Log) At(index int) uint64 {
	if index < 1 || index > len(l) {
		return 0
	}
	return l[index-1]
}

// LastTerm returns the term of the last entry, or zero.
func (l Log) LastTerm() uint64 { return l.At(len(l)) }

// Beats reports whether a log is more up-to-date than another (Raft §5.4.1).
func (l Log) Beats(other Log) bool {
	return cmp.Or(cmp.Compare(l.LastTerm(), other.LastTerm()), cmp.Compare(len(l), len(other))) > 0
}

// HasPrefix reports whether a log begins with another.
func (l Log) HasPrefix(prefix Log) bool { return l.common(prefix) == len(prefix) }

// common returns the index up to which two logs are the same.
func (l Log) common(other Log) int {
	n := 0
	for n < len(l) && n < len(other) && l[n] == other[n] {
		n++
	}
	return n
}

// before returns the entries of the terms below a given one.
func (l Log) before(term uint64) Log {
	n, _ := slices.BinarySearch(l, term)
	return l[:n]
}

func (l Log) with(term uint64) Log { return append(slices.Clip(l), term) }

// leaderLogs returns the log of each leader that has left an entry, up to its last such entry. They are
// sorted by term.
func (s State) leaderLogs() (logs []Log) {
	for _, server := range s {
		for log := server.Log; len(log) > 0; log = log.before(log.LastTerm()) {
			logs = append(logs, log)
		}
	}
	slices.SortStableFunc(logs, func(a, b Log) int {
		return cmp.Or(cmp.Compare(a.LastTerm(), b.LastTerm()), cmp.Compare(len(b), len(a)))
	})
	return slices.CompactFunc(logs, func(a, b Log) bool { return a.LastTerm() == b.LastTerm() })
}
