package linearizability

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// observations summarises what the operations on one register reveal about its writes. Here, a
// write is any operation that may have set the value: a Write, or a CompareAndSwap that did not
// return false.
type observations struct {
	// observed contains the values returned by reads, and the old value of every CompareAndSwap
	// that swapped or may have swapped.
	observed map[any]bool
	// misses holds the call and return times of each CompareAndSwap that returned false.
	misses intervals
	// settled holds the call and return times of each write that is known to have succeeded.
	settled intervals
}

// intervals is a list of [call, return] time pairs.
type intervals [][2]int64

// written returns the value that op may have stored in the register, and reports whether op is such
// a write.
func written(op Operation) (value any, isWrite bool) {
	switch in := op.Input.(type) {
	case Write:
		return in.Value, true
	case CompareAndSwap:
		return in.New, op.Outcome == OutcomeUnknown || op.Output == true
	}
	return nil, false
}

// observe collects the observations for h, which must not contain failed operations.
func observe(h History) observations {
	seen := observations{observed: make(map[any]bool)}
	for _, op := range h {
		_, isWrite := written(op)
		if isWrite && op.Outcome == OutcomeOK {
			seen.settled = append(seen.settled, [2]int64{op.Call, op.Return})
		}
		switch in := op.Input.(type) {
		case Read:
			if op.Outcome == OutcomeOK {
				seen.observed[mapKey(op.Output)] = true
			}
		case CompareAndSwap:
			if isWrite {
				seen.observed[mapKey(in.Old)] = true
			} else {
				seen.misses = append(seen.misses, [2]int64{op.Call, op.Return})
			}
		}
	}
	return seen
}

// removableFromRegister marks all reads, all misses (CompareAndSwap operations that returned
// false), and every write that no operation can have observed. A write w of value v is marked if
// both of these conditions hold:
//
//  1. No read returned v, and v is not the old value of any CompareAndSwap that swapped or may have
//     swapped.
//  2. For each miss, either the miss returned before w was called, or there is a successful write x
//     with w.Return < x.Call that returned before the miss was called.
//
// Removing one marked operation is sound. Let S be a linearization. Reads and misses do not change
// the state, so S remains valid without them. Now consider a write w. If w did not set v in S, then
// S is also valid without w. Otherwise, consider the operations between w and the next operation in
// S that sets a value. They all execute in state v:
//
//   - A read with a response would have returned v, which contradicts condition 1.
//   - A miss contradicts condition 2, which requires that the miss precede w, or that a write x lie
//     between them.
//   - An operation with an unknown outcome that changes nothing can be removed from S.
//
// Thus the operation after w, if any, sets a value. By condition 1 it is not a swap from v, so it
// is a Write, which does not depend on the state, and S is valid without w.
//
// Removing all marked operations is also sound. Remove them in call order. Each is still marked
// when its turn comes, because removing operations adds no conditions, and x is still present
// because it was called after w.
//
// If w has an unknown outcome, the converse holds too: a linearization without w is also a
// linearization of the history with w, in which w never takes effect.
func removableFromRegister(h History) []bool {
	seen := observe(h)
	firstMissAfter := seen.misses.minCallFinder()
	lastWriteBefore := seen.settled.maxCallFinder()
	removable := make([]bool, len(h))
	for i, op := range h {
		value, isWrite := written(op)
		if !isWrite {
			removable[i] = true
			continue
		}
		if seen.observed[mapKey(value)] {
			continue
		}
		// A failed CompareAndSwap may have observed this write, unless another write definitely
		// came between them. We need to check only one failed CompareAndSwap: the earliest to be
		// called, among those that had not returned when this write was called. It leaves the least
		// time for an intervening write.
		miss, missed := firstMissAfter(op.Call)
		overwritten := op.Outcome == OutcomeOK && op.Return < lastWriteBefore(miss)
		removable[i] = !missed || overwritten
	}
	return removable
}

// minCallFinder returns a function that finds the earliest call time among the intervals that
// return at or after a given time, and reports whether any such interval exists.
func (iv intervals) minCallFinder() func(from int64) (call int64, any bool) {
	iv.sortByReturn()
	minCall := make([]int64, len(iv)+1)
	minCall[len(iv)] = math.MaxInt64
	for i := len(iv) - 1; i >= 0; i-- {
		minCall[i] = min(minCall[i+1], iv[i][0])
	}
	return func(from int64) (int64, bool) {
		first := sort.Search(len(iv), func(i int) bool { return iv[i][1] >= from })
		return minCall[first], first < len(iv)
	}
}

// maxCallFinder returns a function that finds the latest call time among the intervals that return
// before a given time, or math.MinInt64 if there is no such interval.
func (iv intervals) maxCallFinder() func(before int64) int64 {
	iv.sortByReturn()
	maxCall := make([]int64, len(iv)+1)
	maxCall[0] = math.MinInt64
	for i := range iv {
		maxCall[i+1] = max(maxCall[i], iv[i][0])
	}
	return func(before int64) int64 {
		return maxCall[sort.Search(len(iv), func(i int) bool { return iv[i][1] >= before })]
	}
}

func (iv intervals) sortByReturn() {
	slices.SortFunc(iv, func(a, b [2]int64) int { return cmp.Compare(a[1], b[1]) })
}

// unobserved is a placeholder for all written values that no operation in the history can tell
// apart.
type unobserved struct{}

// canonicalRegisterInputs replaces every written value that no read returned and no CompareAndSwap
// expects with a single placeholder. This preserves the set of valid linearizations: a read cannot
// follow such a write without an intervening write, and a CompareAndSwap that follows it fails
// either way.
func canonicalRegisterInputs(h History) []Input {
	observed := make(map[any]bool)
	for _, op := range h {
		switch in := op.Input.(type) {
		case Read:
			if op.Outcome == OutcomeOK {
				observed[mapKey(op.Output)] = true
			}
		case CompareAndSwap:
			observed[mapKey(in.Old)] = true
		}
	}
	inputs := h.inputs()
	for i, op := range h {
		switch in := op.Input.(type) {
		case Write:
			if !observed[mapKey(in.Value)] {
				inputs[i] = Write{unobserved{}}
			}
		case CompareAndSwap:
			if !observed[mapKey(in.New)] {
				inputs[i] = CompareAndSwap{in.Old, unobserved{}}
			}
		}
	}
	return inputs
}
