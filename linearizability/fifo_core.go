package linearizability

import "slices"

// For each of its values, the core of a queue contains all operations that show it, and
// the dequeues with unknown outcome that may have taken it. Removing the other values
// is then sound.

// present returns the operations which show that a value was in the queue from the end
// of its put to the beginning of its take, as far as this matters at a given time. If
// the value is not known to be dequeued, there were too few dequeues to take it and all
// such values that were enqueued no later.
func (f *fifo) present(v int32, until int64) []int32 {
	e := f.entries[v]
	rank := slices.Index(f.kept, v)
	if rank < 0 {
		return []int32{e.enqueue, e.dequeue}
	}
	var core []int32
	for _, k := range f.kept[:rank+1] {
		core = append(core, f.entries[k].enqueue)
	}
	return append(core, f.open[:f.calledBy(until)]...)
}

// calledBy returns the number of dequeues with unknown outcome that had been called by
// time t.
func (f *fifo) calledBy(t int64) int {
	called, _ := slices.BinarySearchFunc(f.open, t, func(i int32, t int64) int {
		if f.when(i).Call <= t {
			return -1
		}
		return 1
	})
	return called
}

// coreOfOrder returns the core for a value a that must come before b because of their
// puts, and after b because of their takes. The pair that sort has found is sufficient.
// If a is not known to be dequeued, another pair may need fewer operations: a pair of
// dequeued values, or one whose b was dequeued so early that fewer dequeues may have
// taken a.
func (f *fifo) coreOfOrder(a, b int32) []int32 {
	if slices.Contains(f.kept, a) {
		if x, y, found := f.dequeuedPair(); found {
			a, b = x, y
		} else {
			a, b = f.smallerPair(b)
		}
	}
	e := f.entries[b]
	return append(f.present(a, e.take.to), e.enqueue, e.dequeue)
}

// dequeuedPair finds a contradicting pair of values that were both certainly dequeued.
func (f *fifo) dequeuedPair() (a, b int32, found bool) {
	var answered []int32
	for v, e := range f.entries {
		if e.take.to != forever && !e.isEmptyAnswer() {
			answered = append(answered, int32(v))
		}
	}
	var times byTime
	puts := times.sort(len(answered), func(k int32) int64 { return f.entries[answered[k]].put.from })
	ends := times.sort(len(answered), func(k int32) int64 { return f.entries[answered[k]].put.to })
	first := none // of the values with a later put, the one that is dequeued first
	for k := len(ends) - 1; k >= 0; k-- {
		a := answered[ends[k]]
		for len(puts) > 0 {
			late := answered[puts[len(puts)-1]]
			if f.entries[late].put.from <= f.entries[a].put.to {
				break
			}
			if first == none || f.entries[late].take.to < f.entries[first].take.to {
				first = late
			}
			puts = puts[:len(puts)-1]
		}
		if first != none && f.entries[first].take.to < f.entries[a].take.from {
			return a, first, true
		}
	}
	return none, none, false
}

// smallerPair finds a contradicting pair with the smallest number of values that are
// not known to be dequeued. b must belong to a contradicting pair.
func (f *fifo) smallerPair(b int32) (int32, int32) {
	minCalled := f.calledBy(f.entries[b].take.to)
	a := f.kept[minCalled]
	for v := range f.entries {
		e := &f.entries[v]
		if e.isEmptyAnswer() || e.take.to == forever {
			continue
		}
		n := f.calledBy(e.take.to)
		if n < minCalled && f.entries[f.kept[n]].put.to < e.put.from {
			minCalled = n
			a = f.kept[n]
			b = int32(v)
		}
	}
	return a, b
}
