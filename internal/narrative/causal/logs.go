package causal

import (
	"slices"
	"sort"

	"quorumlab/node"
)

// logHistory contains every version of every entry in a server's log.
type logHistory struct {
	versions map[uint64][]version // by log index, oldest first
	changed  map[Index][]uint64   // indexes that each call wrote, added or removed
	last     uint64               // after the latest call
}

// version is the content that a call gave to a log index.
type version struct {
	call  Index
	entry node.LogEntry
}

// rereadWindow is the number of uncommitted entries that are read again after every call. Reading
// all of them would take quadratic time on an overloaded server.
const rereadWindow = 16

func (h *History) log(id node.ID) *logHistory {
	if h.logs[id] == nil {
		h.logs[id] = &logHistory{versions: make(map[uint64][]version), changed: make(map[Index][]uint64)}
	}
	return h.logs[id]
}

// update records the entries that a call has changed. The call delivered the message m, if any.
func (l *logHistory) update(call Index, m node.Message, before, after node.Status, log node.LogReporter) {
	read := func(first, last uint64) (changed bool) {
		for index := max(first, after.First, 1); index <= min(last, after.Last); index++ {
			entry := log.LogEntry(index)
			if entry != l.entry(index, call) {
				l.versions[index] = append(l.versions[index], version{call, entry})
				l.changed[call] = append(l.changed[call], index)
				changed = true
			}
		}
		return changed
	}
	// A truncation replaces a suffix, which may include committed entries if the protocol has a bug.
	index := min(before.Last, after.Last)
	for index > 0 && read(index, index) {
		index--
	}
	read(before.Last+1, after.Last)

	committed := min(before.Committed, after.Committed)
	read(committed, max(after.Committed, committed+rereadWindow))
	// Paxos overwrites slots anywhere in the log, either as a new leader or when a message tells it to.
	if before.Role != after.Role || before.Term != after.Term {
		read(committed, after.Last)
	}
	if labeler, ok := m.(node.DiagramLabeler); ok {
		if label := labeler.DiagramLabel(func(...[]byte) string { return "entries" }); label.Payload != "" {
			read(label.First, label.Last)
		}
	}
	for index := min(l.last, after.Last) + 1; index <= max(l.last, after.Last); index++ {
		l.changed[call] = append(l.changed[call], index)
	}
	l.last = after.Last
	if changed := l.changed[call]; len(changed) > 1 {
		slices.Sort(changed)
		l.changed[call] = slices.Compact(changed)
	}
}

// ChangedIndexes returns the log indexes that a call wrote, added or removed, in ascending order.
func (h *History) ChangedIndexes(call Index) []uint64 {
	if log := h.logs[h.Calls[call].Machine]; log != nil {
		return log.changed[call]
	}
	return nil
}

func (l *logHistory) entry(index uint64, call Index) node.LogEntry {
	versions := l.versions[index]
	n := sort.Search(len(versions), func(i int) bool { return versions[i].call > call })
	if n == 0 {
		return node.LogEntry{}
	}
	return versions[n-1].entry
}

// HasLogs reports whether the servers implement node.LogReporter.
func (h *History) HasLogs() bool { return len(h.logs) > 0 }

// Entry returns the entry at index in the log of a call's server, as it was after that call. It
// returns zero if the log did not contain the index.
func (h *History) Entry(call Index, index uint64) node.LogEntry {
	status := h.StatusAfter(call)
	if index < max(status.First, 1) || index > status.Last || h.logs[h.Calls[call].Machine] == nil {
		return node.LogEntry{}
	}
	return h.logs[h.Calls[call].Machine].entry(index, call)
}

// Writes returns the calls in which a server stored a different entry at index, in order.
func (h *History) Writes(id node.ID, index uint64) []Index {
	if h.logs[id] == nil {
		return nil
	}
	var calls []Index
	for _, v := range h.logs[id].versions[index] {
		calls = append(calls, v.call)
	}
	return calls
}

// IndexesOf returns, in ascending order, the log indexes at which any server stored a matching
// command in the calls from first to last.
func (h *History) IndexesOf(first, last Index, matches func(command string) bool) (indexes []uint64) {
	for _, log := range h.logs {
		for index, versions := range log.versions {
			for _, v := range versions {
				if first <= v.call && v.call <= last && matches(v.entry.Command) {
					indexes = append(indexes, index)
				}
			}
		}
	}
	slices.Sort(indexes)
	return slices.Compact(indexes)
}
