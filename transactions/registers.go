package transactions

import (
	"cmp"
	"slices"
	"sort"

	"quorumlab/linearizability"
)

// Register reads do not reveal the version order directly. The rules in this file infer part of
// that order, and are valid for snapshot isolation and stronger levels.

// addUpdates adds the dependencies implied by read-modify-write transactions, whose version must
// immediately follow the version that they read. If two such transactions read the same version, it
// reports a lost update.
func (ix *index) addUpdates(g *graph, readers groups) {
	next := make([]int32, len(ix.versions)) // for each version, the transaction that overwrote it, plus 1
	for _, s := range ix.observations {
		if !ix.updates(s) {
			continue
		}
		if before := next[s.version] - 1; before >= 0 {
			key := ix.names[ix.versions[s.version].key]
			ix.report("lost-update", "T1 and T2 both read the same version of key "+key+" and then modified it, so one of them missed the other's update", before, s.reader)
			continue
		}
		next[s.version] = s.reader + 1
	}
	for v, t := range next {
		if t == 0 || ix.lists[ix.versions[v].key] {
			continue
		}
		if w := ix.versions[v].writer; w != none && ix.committed[w] {
			g.add(w, t-1, ww, int32(v))
		}
		for _, r := range readers.of(int32(v)) {
			if !ix.updates(observation{r, int32(v)}) {
				g.add(r, t-1, rw, int32(v))
			}
		}
	}
}

// updates reports whether s is part of a read-modify-write: the reader's first step on the key read
// this version, and a later step wrote the key.
func (ix *index) updates(s observation) bool {
	v := &ix.versions[s.version]
	steps, hasRead := ix.h[s.reader].Steps, false
	for i := range steps {
		step := &steps[i]
		switch {
		case step.Key != ix.names[v.key] || ix.lacksResponse(s.reader, step):
		case step.Kind.writes():
			return hasRead
		case hasRead || ix.shows(step, s.version):
			hasRead = true
		default:
			return false
		}
	}
	return false
}

// shows reports whether the given read returned the given version.
func (ix *index) shows(read *Step, version int32) bool {
	v := &ix.versions[version]
	if version == ix.initial[v.key] {
		return len(read.Seen) == 0
	}
	return len(read.Seen) > 0 && read.Seen[len(read.Seen)-1] == v.value
}

// addRealtimeVersionOrder infers version order from real time. If one version was written strictly
// before another, the readers of the first precede the writer of the second. If two versions were
// written concurrently and a later read returns one of them, the other version must be older.
//
// Only the writers that are closest in time need an edge, because the graph already orders the
// other writers relative to them.
func (ix *index) addRealtimeVersionOrder(g *graph) {
	byCall, byReturn := make([][]int32, len(ix.initial)), make([][]int32, len(ix.initial))
	for k := range ix.initial {
		if ix.lists[k] {
			continue
		}
		calls := ix.writers(int32(k), false)
		slices.SortFunc(calls, func(a, b int32) int { return cmp.Compare(ix.h[a].Call, ix.h[b].Call) })
		returns := slices.DeleteFunc(slices.Clone(calls), func(t int32) bool { return ix.h[t].Outcome != linearizability.OutcomeOK })
		slices.SortFunc(returns, func(a, b int32) int { return cmp.Compare(ix.h[a].Return, ix.h[b].Return) })
		byCall[k], byReturn[k] = calls, returns
	}
	for _, s := range ix.observations {
		v := &ix.versions[s.version]
		if ix.lists[v.key] || v.writer == none || !ix.committed[v.writer] {
			continue
		}
		writer, reader := &ix.h[v.writer], &ix.h[s.reader]
		returns := byReturn[v.key]
		i, _ := slices.BinarySearchFunc(returns, reader.Call, func(t int32, at int64) int { return cmp.Compare(ix.h[t].Return, at) })
		latest := writer.Call
		for i--; i >= 0 && ix.h[returns[i]].Return >= latest; i-- {
			if other := returns[i]; other != v.writer {
				if !ix.isAhead(v.writer, other) {
					g.addTimed(other, v.writer, ww, ix.written(other, v.key))
				}
				latest = max(latest, ix.h[other].Call)
			}
		}
		if writer.Outcome != linearizability.OutcomeOK {
			continue
		}
		calls := byCall[v.key]
		i = sort.Search(len(calls), func(i int) bool { return ix.h[calls[i]].Call > writer.Return })
		for earliest := int64(1<<63 - 1); i < len(calls) && ix.h[calls[i]].Call <= earliest; i++ {
			if calls[i] == s.reader {
				continue
			}
			g.addTimed(s.reader, calls[i], rw, s.version)
			if ix.h[calls[i]].Outcome == linearizability.OutcomeOK {
				earliest = min(earliest, ix.h[calls[i]].Return)
			}
		}
	}
}

// written returns the last version of key that transaction t wrote, or the key's initial version if
// t did not write it.
func (ix *index) written(t, key int32) int32 {
	steps := ix.h[t].Steps
	for _, step := range slices.Backward(steps) {
		if step.Kind.writes() && step.Key == ix.names[key] {
			v, _ := ix.find(key, step.Value)
			return v
		}
	}
	return ix.initial[key]
}
