package exam

import (
	"cmp"
	"slices"
)

// Log represents a log by the terms of its entries. Logs are immutable, so they can share memory.
type Log []uint64

// At returns the term of the entry at a one-based index, or zero if there is no such entry.
func (l Log) At(index int) uint64 {
	if index < 1 || index > len(l) {
		return 0
	}
	return l[index-1]
}

// LastTerm returns the term of the last entry, or zero if the log is empty.
func (l Log) LastTerm() uint64 { return l.At(len(l)) }

// Beats reports whether l is strictly more up to date than other (Raft §5.4.1).
func (l Log) Beats(other Log) bool {
	return cmp.Or(cmp.Compare(l.LastTerm(), other.LastTerm()), cmp.Compare(len(l), len(other))) > 0
}

// HasPrefix reports whether l begins with prefix.
func (l Log) HasPrefix(prefix Log) bool { return l.common(prefix) == len(prefix) }

// common returns the length of the longest common prefix of two logs.
func (l Log) common(other Log) int {
	n := 0
	for n < len(l) && n < len(other) && l[n] == other[n] {
		n++
	}
	return n
}

// before returns the prefix of l whose entries have terms below term.
func (l Log) before(term uint64) Log {
	n, _ := slices.BinarySearch(l, term)
	return l[:n]
}

func (l Log) with(term uint64) Log { return append(slices.Clip(l), term) }

// leaderLogs reconstructs the log of each leader that created a surviving entry, up to that
// leader's last surviving entry. The result is sorted by term.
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
