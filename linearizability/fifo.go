package linearizability

import (
	"cmp"
	"math"
	"slices"
)

// queueMonitor checks a queue history in which no value is enqueued twice.
//
// Each value is enqueued within an interval called put, and dequeued within an interval called
// take. Because a value is enqueued before it is dequeued, we can assume that put ends no later
// than take ends, and that take begins no earlier than put begins. A value that is dequeued twice,
// is never enqueued, or is dequeued before it is enqueued is an immediate violation.
//
// Order. Values leave a queue in the order in which they entered, so a linearization induces the
// same order of values for enqueues and dequeues. Value a must precede b if a.put ends before b.put
// begins, or if a.take ends before b.take begins. Any order that respects these constraints is
// sufficient: enqueue each value at the latest start of any put so far, and dequeue it at the
// latest start of any take so far. Both points lie within the value's intervals, and the dequeue
// never precedes the enqueue.
//
// To find such an order, repeatedly choose a value whose put begins no later than the earliest end
// of any remaining put, and whose take begins no later than the earliest end of any remaining take.
// Suppose that no such value exists. Let a be the value whose put ends first, and b the value whose
// take ends first. The put of a satisfies the condition, so a.take must begin after b.take ends.
// Likewise, the take of b satisfies the condition, so b.put must begin after a.put ends. Each value
// must therefore precede the other, and these two values alone form a violation (Henzinger, Sezgin
// and Vafeiadis, "Aspect-Oriented Linearizability Proofs", 2013).
//
// Empty responses. In every linearization, a value is in the queue from the end of its put to the
// start of its take, if that is later. We say that the value blocks this open interval. A dequeue
// that returns empty needs an unblocked point p within its own interval, and any such point will
// do. Treat the empty response as an entry that is put and taken at p. This entry conflicts with no
// value: a value that had to both precede and follow it would either be put before p and taken
// after p, and so block p, or be taken before it is put. There is therefore an order that includes
// the entry, in which all earlier values are put and taken by p, and all later values at or after
// p.
//
// Unknown outcomes. If an enqueue has an unknown outcome and its value was not dequeued, we assume
// that it never took effect; see unitsOfQueue. If its value was dequeued, put ends when take ends.
// This leaves the values that were definitely enqueued but are not known to have been dequeued,
// some of which may have been taken by dequeues with unknown outcomes. If such a dequeue is called
// at time t and takes value v, then v.take begins at t and never ends. If no dequeue takes v, then
// t is infinite. Thus v blocks the interval from r, the end of v.put, to t. Since v.take never
// ends, v conflicts with b if and only if both b.put and b.take lie inside this interval. A larger
// interval can only add conflicts, so it is best to use the dequeues that were called first.
//
// It remains to match dequeues to values. Suppose that r(a) ≤ r(b) but t(a) > t(b). Exchanging the
// two dequeues gives the intervals from r(a) to t(b) and from r(b) to t(a). Both lie within the old
// interval from r(a) to t(a), so the exchange adds no conflicts. We therefore match the i-th value
// in order of r to the i-th dequeue in order of call time. Unmatched values stay in the queue, and
// unmatched dequeues never take effect. (If an unmatched value precedes a matched value, the
// dequeue takes the unmatched value instead, which is valid because no client saw its response.)
func queueMonitor(p objectHistory) finding {
	q := fifo{objectHistory: p}
	steps := []func() Verdict{q.collectEnqueues, q.collectDequeues, q.matchOpen, q.placeEmpty, q.sort}
	for _, step := range steps {
		switch step() {
		case VerdictUnknown:
			return finding{}
		case VerdictViolation:
			return finding{verdict: VerdictViolation, core: p.pick(q.core)}
		}
	}
	return finding{verdict: VerdictOK, order: q.order()}
}

// entry represents a value that passes through the queue, with the time intervals in which it can
// be enqueued (put) and dequeued (take). A dequeue that finds the queue empty is modelled as a
// value that enters and leaves at the same instant.
type entry struct {
	enqueue, dequeue int32 // operation indexes, or none
	put, take        span
}

// span is a closed time interval.
type span struct{ from, to int64 }

// isEmptyAnswer reports whether e represents a dequeue that found the queue empty.
func (e entry) isEmptyAnswer() bool { return e.enqueue == none }

// blocks reports whether there is an interval during which the value must be in the queue.
func (e entry) blocks() bool { return e.put.to < e.take.from }

// forever represents an infinitely late time.
const forever = math.MaxInt64

// fifo holds the state of the FIFO queue checker, queueMonitor. Each step of the algorithm returns
// VerdictOK if the next step should run.
type fifo struct {
	objectHistory
	byValue textIndex
	entries []entry
	empties []int32 // dequeues that found the queue empty
	open    []int32 // dequeues with unknown outcomes, sorted by call time
	kept    []int32 // values not known to have been dequeued, sorted by their latest possible enqueue time
	sorted  []int32 // entry indexes in queue order
	core    []int32 // operations that prove the violation
}

// collectEnqueues creates an entry for each enqueued value. It returns VerdictUnknown if a value is
// enqueued twice.
func (f *fifo) collectEnqueues() Verdict {
	values, empties := 0, 0
	for i := range f.len() {
		if isEnqueue, returned := f.shape(i); isEnqueue {
			values++
		} else if !returned && f.when(i).Outcome == OutcomeOK {
			empties++
		}
	}
	f.byValue = f.newTextIndex(values)
	f.entries = make([]entry, 0, values+empties)
	f.empties = make([]int32, 0, empties)
	for i := range f.len() {
		op := f.when(i)
		// The algorithm uses forever as a sentinel, so it cannot handle operations at that time.
		returnsAtSentinel := op.Outcome == OutcomeOK && op.Return == forever
		if op.Call == forever || returnsAtSentinel {
			return VerdictUnknown
		}
		if isEnqueue, _ := f.shape(i); !isEnqueue || op.Outcome == OutcomeFailed {
			continue
		}
		if _, known := f.byValue.of(f.objectHistory, i); known {
			return VerdictUnknown
		}
		f.byValue.put(f.objectHistory, i, int32(len(f.entries)))
		e := entry{i, none, span{op.Call, op.Return}, span{forever, forever}}
		if op.Outcome == OutcomeUnknown {
			e.put.to = forever
		}
		f.entries = append(f.entries, e)
	}
	return VerdictOK
}

// collectDequeues matches each successful dequeue to the enqueue of its value, and records the
// interval in which that value left the queue.
func (f *fifo) collectDequeues() Verdict {
	for i := range f.len() {
		op := f.when(i)
		isEnqueue, returned := f.shape(i)
		if isEnqueue || op.Outcome == OutcomeFailed {
			continue
		}
		if op.Outcome == OutcomeUnknown {
			f.open = append(f.open, i)
			continue
		}
		if !returned {
			f.empties = append(f.empties, i)
			continue
		}
		v, known := f.byValue.of(f.objectHistory, i)
		if !known {
			f.core = []int32{i}
			return VerdictViolation
		}
		e := &f.entries[v]
		if e.dequeue != none {
			f.core = []int32{e.enqueue, e.dequeue, i}
			return VerdictViolation
		}
		if op.Return < e.put.from {
			f.core = []int32{e.enqueue, i}
			return VerdictViolation
		}
		e.dequeue = i
		e.take = span{max(op.Call, e.put.from), op.Return}
		e.put.to = min(e.put.to, op.Return)
	}
	return VerdictOK
}

// matchOpen matches the values that are not known to have been dequeued to the dequeues with
// unknown outcomes. It first discards values for which there is no evidence that they were ever
// enqueued.
func (f *fifo) matchOpen() Verdict {
	f.entries = slices.DeleteFunc(f.entries, func(e entry) bool {
		return e.dequeue == none && f.when(e.enqueue).Outcome == OutcomeUnknown
	})
	f.byValue = textIndex{} // the entry indexes are no longer valid
	for v, e := range f.entries {
		if e.dequeue == none {
			f.kept = append(f.kept, int32(v))
		}
	}
	slices.SortFunc(f.kept, func(a, b int32) int { return cmp.Compare(f.entries[a].put.to, f.entries[b].put.to) })
	slices.SortFunc(f.open, func(a, b int32) int { return cmp.Compare(f.when(a).Call, f.when(b).Call) })
	for i := range min(len(f.kept), len(f.open)) {
		e := &f.entries[f.kept[i]]
		e.dequeue = f.open[i]
		e.take.from = max(f.when(e.dequeue).Call, e.put.from)
	}
	return VerdictOK
}

// sort arranges the entries in a valid queue order, or finds two entries that conflict.
func (f *fifo) sort() Verdict {
	n := len(f.entries)
	var times byTime
	puts := times.sort(n, func(v int32) int64 { return f.entries[v].put.from })
	putEnds := times.sort(n, func(v int32) int64 { return f.entries[v].put.to })
	takes := times.sort(n, func(v int32) int64 { return f.entries[v].take.from })
	takeEnds := times.sort(n, func(v int32) int64 { return f.entries[v].take.to })

	f.sorted = make([]int32, 0, n)
	// An entry can come next in the queue order once it has cleared two obstacles. The first is any
	// remaining entry that must be enqueued before it, and the second is any that must be dequeued
	// before it.
	obstacles := make([]uint8, n)
	for v := range obstacles {
		obstacles[v] = 2
	}
	gone := make([]bool, n)
	var free []int32
	clear := func(v int32) {
		obstacles[v]--
		if obstacles[v] == 0 {
			free = append(free, v)
		}
	}
	for len(f.sorted) < n {
		for gone[putEnds[0]] {
			putEnds = putEnds[1:]
		}
		for gone[takeEnds[0]] {
			takeEnds = takeEnds[1:]
		}
		a, b := putEnds[0], takeEnds[0]
		for len(puts) > 0 && f.entries[puts[0]].put.from <= f.entries[a].put.to {
			clear(puts[0])
			puts = puts[1:]
		}
		for len(takes) > 0 && f.entries[takes[0]].take.from <= f.entries[b].take.to {
			clear(takes[0])
			takes = takes[1:]
		}
		if len(free) == 0 {
			f.core = f.coreOfOrder(a, b)
			return VerdictViolation
		}
		for _, v := range free {
			gone[v] = true
		}
		f.sorted = append(f.sorted, free...)
		free = free[:0]
	}
	return VerdictOK
}

// order converts the sorted queue entries to a linearization. Each enqueue takes effect as early as
// its own interval and the preceding enqueues allow, and likewise for each dequeue. An empty
// response is placed after all earlier values have been dequeued.
func (f *fifo) order() []int32 {
	order := make([]int32, 0, f.len())
	next := 0 // index in f.sorted of the next value to enqueue
	put := int64(math.MinInt64)
	take := int64(math.MinInt64)
	for out, v := range f.sorted {
		leaving := &f.entries[v]
		take = max(take, leaving.take.from)
		if leaving.isEmptyAnswer() {
			put = max(put, leaving.put.from)
			next = out + 1
		}
		for ; !leaving.isEmptyAnswer() && next < len(f.sorted); next++ {
			e := &f.entries[f.sorted[next]]
			put = max(put, e.put.from)
			followsDequeue := next > out && put > take // the dequeued value itself must be enqueued first
			if e.isEmptyAnswer() || followsDequeue {
				break
			}
			order = append(order, e.enqueue)
		}
		if leaving.dequeue != none {
			order = append(order, leaving.dequeue)
		}
	}
	return order
}
