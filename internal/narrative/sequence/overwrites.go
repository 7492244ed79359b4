package sequence

import (
	"fmt"
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// overwrite is the first entry that a log repair replaces. Without that entry, a diagram of the
// repair would look like an ordinary catch-up.
type overwrite struct {
	server            node.ID
	term              uint64 // of the server during the repair
	index             uint64
	written, replaced causal.Index
}

// recordOverwrite records the first entry that a call replaces, unless the call continues a repair.
func (r *run) recordOverwrite(call causal.Index) {
	index := r.firstReplaced(call)
	if index == 0 {
		return
	}
	id, term := r.MachineOf(call), r.StatusAfter(call).Term
	if !slices.ContainsFunc(r.overwrites, func(o overwrite) bool { return o.server == id && o.term == term }) {
		r.overwrites = append(r.overwrites, overwrite{id, term, index, r.lastWrite(id, index, call), call})
	}
}

// firstReplaced returns the lowest index at which a call replaces an entry, or zero.
func (r *run) firstReplaced(call causal.Index) uint64 {
	previous, before := r.Calls[call].Before, r.StatusBefore(call)
	// A snapshot does not reveal the entries that it contains, so we look for them in the other logs.
	for index := max(before.Committed+1, before.First); index <= before.Last && index < r.StatusAfter(call).First; index++ {
		old := r.Entry(previous, index)
		for i := range r.Servers {
			if other := r.Entry(r.lastWrite(node.ID(i+1), index, call), index); other.Term > old.Term && conflicts(old, other) {
				return index
			}
		}
	}
	for _, index := range r.ChangedIndexes(call) {
		if index <= before.Last && conflicts(r.Entry(previous, index), r.Entry(call, index)) {
			return index
		}
	}
	return 0
}

// lastWrite returns the last call before end in which a server stored an entry at index, or None.
func (r *run) lastWrite(id node.ID, index uint64, end causal.Index) causal.Index {
	for _, call := range slices.Backward(r.Writes(id, index)) {
		if call < end {
			return call
		}
	}
	return causal.None
}

// conflicts reports whether a and b are different entries. Raft entries conflict if their terms
// differ (section 5.3 of the paper), whereas a value that Paxos accepts again under another ballot,
// which has a TermName, remains the same value.
func conflicts(a, b node.LogEntry) bool {
	if a == (node.LogEntry{}) || b == (node.LogEntry{}) {
		return false
	}
	if a.TermName == "" && a.Term != b.Term {
		return true
	}
	return a.Text != b.Text || a.Command != b.Command
}

// overwrittenIndexes returns the indexes of the entries that are in a log at some time between start
// and end, and that the episode overwrites on this page or a later page.
func (b *builder) overwrittenIndexes(start, end position) (indexes []uint64) {
	if len(b.overwrites) == 0 {
		return nil
	}
	from, until := b.cutAt(start), b.cutAt(end)
	for _, o := range b.overwrites {
		isInLog := o.written < until[o.server] && from[o.server] <= o.replaced
		if isInLog && positionOf(o.replaced) <= max(b.Episode.end, b.panel.end) {
			indexes = names.AppendNew(indexes, o.index)
		}
	}
	return indexes
}

// labelOverwrites names each overwritten entry that none of the panel's logs contains, typically
// because the entry was also appended during the panel.
func (b *builder) labelOverwrites() {
	shown := []Logs{b.panel.Before}
	for _, c := range b.panel.Columns {
		if c.Logs != nil {
			shown = append(shown, *c.Logs)
		}
		for _, o := range b.overwrites {
			replaces := func(a *Arrow) bool { return a.Received != nil && a.Received.Call == o.replaced }
			isInColumn := slices.ContainsFunc(c.Requests, replaces) || slices.ContainsFunc(c.Responses, replaces)
			if isInColumn && !slices.ContainsFunc(shown, o.isIn) {
				text := fmt.Sprintf("(%s overwrites %s)", b.Hosts.Of(o.server), shorten(b.cell(o.written, o.index).Command))
				c.Bottom = append(c.Bottom, Line{Plain: text})
			}
		}
	}
}

// isIn reports whether logs show the entry before it is replaced.
func (o overwrite) isIn(logs Logs) bool {
	sampled := logs.Sampled[o.server]
	return o.written < sampled && sampled <= o.replaced && slices.Contains(logs.Indexes, o.index)
}
