package linearizability

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// observations describe what the operations on one register reveal about its writes. A
// write is every operation that may have set a value: a Write, or a CompareAndSwap
// unless it returned false.
type observations struct {
	// observed contains the values that reads returned, and the old values of every
	// CompareAndSwap that swapped or may have swapped.
	observed map[any]bool
	// misses are the CompareAndSwaps that returned false.
	misses intervals
	// settled are the writes with outcome ok.
	settled intervals
}

// intervals are pairs of call and return.
type intervals [][2]int64

// written returns the value that an operation may have set.
func written(op Operation) (value any, isWrite bool) {
	switch in := op.Input.(type) {
	case Write:
		return in.Value, true
	case CompareAndSwap:
		return in.New, op.Outcome == OutcomeUnknown || op.Output == true
	}
	return nil, false
}

// observe collects observations. None of the operations may have failed.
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

// removableFromRegister marks the reads and misses (a miss is a CompareAndSwap that
// returned false), and every write that nothing in the history can have noticed. A
// write w of value v is marked if
//
// 1. no read returned v, and no CompareAndSwap that swapped, or may have swapped, has v
// as its old value, and 2. each miss either returned before w's call, or there is a
// write x with outcome ok, w.Return < x.Call and x.Return < the miss's Call.
//
// Removing one marked operation is sound. Let S be a linearization. A read or a miss
// doesn't change the state, so S is valid without it. Now take a write w. If it didn't
// set v in S, S is also valid without it. Otherwise consider the operations after w in
// S up to the next one that sets a value. They all run in the state v:
//
//   - A read with an answer would have returned v, which contradicts 1.
//   - A miss contradicts 2: in the first case it comes before w, in the second x comes
//     between them, but there is no write between w and this miss.
//   - An operation with unknown outcome that changes nothing can be removed from S.
//
// So the next operation after w, if any, sets a value. By 1, it is not a swap of v. It
// is therefore a Write, which doesn't depend on the state, and S is valid without w.
//
// Removing all marked operations is sound. Remove them in the order of their calls.
// Each is still marked when its turn comes, because fewer operations can't add
// conditions, and x is still there because it was called after w.
//
// If w has an unknown outcome, the converse also holds: a linearization without w is
// also one of the history with w, in which w never happens.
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
		// Of the misses that did not return before w's call, the one that was called
		// first leaves the least room for x.
		miss, missed := firstMissAfter(op.Call)
		overwritten := op.Outcome == OutcomeOK && op.Return < lastWriteBefore(miss)
		removable[i] = !missed || overwritten
	}
	return removable
}

// minCallFinder returns a function that finds the earliest call of all intervals that
// return at a given time or later, if there are any.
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

// maxCallFinder returns a function that finds the latest call of all intervals
// that return before a given time, or the smallest number if there are none.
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

// unobserved represents all values that no operation in a history can distinguish.
type unobserved struct{}

// canonicalRegisterInputs replaces all written values that no read returned and no
// CompareAndSwap expects by one value. The same orders explain the answers before and
// after: a read can't follow such a write without another write between them, and a
// CompareAndSwap that follows it fails in both cases.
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
