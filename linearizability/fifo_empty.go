package linearizability

import (
	"cmp"
	"slices"
	"sort"
)

// placeEmpty finds an unblocked moment for each empty answer and creates an entry for
// it.
func (f *fifo) placeEmpty() Verdict {
	if len(f.empties) == 0 {
		return VerdictOK
	}
	blocked := f.blocked()
	values := len(f.entries)
	for _, i := range f.empties {
		op := f.when(i)
		point := op.Call
		before := sort.Search(len(blocked), func(k int) bool { return blocked[k].from >= op.Call })
		if before > 0 {
			point = max(point, blocked[before-1].to)
		}
		if point > op.Return {
			f.core = f.coreOfEmpty(i, values)
			return VerdictViolation
		}
		at := span{point, point}
		f.entries = append(f.entries, entry{none, i, at, at})
	}
	return VerdictOK
}

// blocked returns the open intervals in which a value is certainly in the queue, sorted
// and merged. If two only touch, there is a free moment between them.
func (f *fifo) blocked() []span {
	blockers := 0
	for _, e := range f.entries {
		if e.blocks() {
			blockers++
		}
	}
	all := make([]span, 0, blockers)
	for _, e := range f.entries {
		if e.blocks() {
			all = append(all, span{e.put.to, e.take.from})
		}
	}
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	merged := all[:0]
	for _, s := range all {
		if n := len(merged); n > 0 && s.from < merged[n-1].to {
			merged[n-1].to = max(merged[n-1].to, s.to)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// coreOfEmpty returns the core for an empty answer that was given although the queue
// was never empty. It contains a chain of values from before the call to after the
// return. Each value was enqueued before the previous one was dequeued.
func (f *fifo) coreOfEmpty(i int32, values int) []int32 {
	op := f.at(i)
	var chain []int32
	var blockers []int32
	for v := range f.entries[:values] {
		if f.entries[v].blocks() {
			blockers = append(blockers, int32(v))
		}
	}
	slices.SortFunc(blockers, func(a, b int32) int { return cmp.Compare(f.entries[a].put.to, f.entries[b].put.to) })
	// To get the shortest chain, choose among the possible next values the one that
	// stays in the queue longest, or the first one that stays long enough.
	reached := op.Call
	for reached <= op.Return {
		best := none
		for len(blockers) > 0 && f.entries[blockers[0]].put.to < reached {
			if e := &f.entries[blockers[0]]; best == none || e.take.from > f.entries[best].take.from &&
				f.entries[best].take.from <= op.Return {
				best = blockers[0]
			}
			blockers = blockers[1:]
		}
		chain = append(chain, best)
		reached = f.entries[best].take.from
	}
	core := []int32{i}
	for _, v := range chain {
		core = append(core, f.present(v, op.Return)...)
	}
	return core
}
