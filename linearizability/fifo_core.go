package linearizability

import "slices"

// If a counterexample for a queue includes a value, it contains every operation that mentions the
// value, and the dequeues with unknown outcomes that may have taken it. This makes it sound to omit
// all other values.

// present returns the operations that prove that value v was still in the queue. The proof covers
// the period from v's latest possible enqueue time to its earliest possible dequeue time, and uses
// only calls up to the time until. If v is not known to have been dequeued, the proof is a counting
// argument: too few dequeues had been called to remove both v and all such values that were
// enqueued no later than v.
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

// calledBy returns the number of dequeues with unknown outcomes that were called at or before time
// t.
func (f *fifo) calledBy(t int64) int {
	called, _ := slices.BinarySearchFunc(f.open, t, func(i int32, t int64) int {
		if f.when(i).Call <= t {
			return -1
		}
		return 1
	})
	return called
}

// coreOfOrder returns a counterexample for a FIFO violation in which value a was enqueued before b,
// but b was dequeued before a. The given pair always suffices. However, if a is not known to have
// been dequeued, another pair may need fewer operations: either two values that were both dequeued,
// or a pair whose b was dequeued so early that fewer dequeues could have taken a.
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

// dequeuedPair looks for two values that violate FIFO order and that were both definitely dequeued.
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
	first := none // among the values enqueued after a, the first to be dequeued
	for _, end := range slices.Backward(ends) {
		a := answered[end]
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

// smallerPair returns the pair of values that demonstrates a FIFO violation using the fewest values
// that are not known to have been dequeued. Value b must have overtaken some other value in the
// queue.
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
