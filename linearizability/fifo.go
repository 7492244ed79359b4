package linearizability

import (
	"cmp"
	"math"
	"slices"
)

// queueMonitor is the monitor of a queue in which no value is enqueued twice.
//
// Each value is enqueued within an interval put and dequeued within an interval take. A
// value is enqueued before it is dequeued, so we can assume that put ends no later than
// take, and that take begins no earlier than put. Some violations are obvious: a value
// is dequeued twice, without having been enqueued, or before it was enqueued.
//
// Order. Values leave a queue in the order in which they entered it, so a linearization
// gives one order of the values for both. Value a must come before b if a.put ends
// before b.put begins, or if a.take ends before b.take begins. An order that respects
// this is sufficient: enqueue each value at the latest beginning of a put so far, and
// dequeue it at the latest beginning of a take so far. These moments are within its
// intervals, and the take is never before the put.
//
// To find such an order, always choose a value whose put begins no later than the
// earliest end of a remaining put, and whose take begins no later than the earliest end
// of a remaining take. Suppose there is none. Let a be the value whose put ends first.
// Its put satisfies the condition, so its take doesn't: it begins after the first take
// ends, which belongs to a value b. The take of b satisfies the condition, so its put
// doesn't: it begins after a.put ends. Then a must come before b because a.put ends
// before b.put begins, and b before a because b.take ends before a.take begins. These
// two values alone are a violation (Henzinger, Sezgin and Vafeiadis, "Aspect-Oriented
// Linearizability Proofs", 2013).
//
// Empty answers. In every order, a value is in the queue between the end of its put and
// the beginning of its take, if that is later. It blocks this open interval. An empty
// answer needs a moment p in its own interval that is not blocked. Any such moment is
// suitable: treat the answer as an entry that is put and taken at p. It contradicts no
// value. A value that had to come both before and after it would be put before p and
// taken after p, and so block p, or would be taken before it is put. So there is an
// order with this entry, in which all earlier values are put and taken by p, and all
// later ones at p or later.
//
// Unknown outcomes. If an enqueue has an unknown outcome and its value was not
// dequeued, it never happened, see unitsOfQueue. If its value was dequeued, put ends
// when take does. This leaves the values that were certainly enqueued but not known to
// be dequeued. Dequeues with unknown outcome may have taken some of them. If such a
// dequeue, called at t, takes value v, then v.take begins at t and never ends. If no
// dequeue takes v, then t is the end of time. So v blocks the interval from the end of
// v.put, r, to t. It contradicts b if and only if b.put and b.take are inside this
// interval, since v.take ends before nothing. A larger interval can only make things
// worse, so the dequeues that were called first are the best choice.
//
// Which dequeue takes which value? Let r(a) ≤ r(b) but t(a) > t(b). After an exchange,
// the intervals are from r(a) to t(b) and from r(b) to t(a). Both are parts of the old
// interval from r(a) to t(a), so nothing gets worse. The i-th value by r is therefore
// assigned to the i-th dequeue by call. Remaining values stay in the queue, and
// remaining dequeues never happen. (If a value that stays comes before one that such a
// dequeue takes, the dequeue gets the former instead, because no client saw which value
// it was.)
func queueMonitor(p part) finding {
	q := fifo{part: p}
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

// entry is a value of the queue, or an empty answer, which is put and taken at the same
// moment.
type entry struct {
	enqueue, dequeue int32 // operations, or none
	put, take        span
}

// span is a closed interval.
type span struct{ from, to int64 }

// isEmptyAnswer reports whether the entry is an empty answer rather than a value.
func (e entry) isEmptyAnswer() bool { return e.enqueue == none }

// blocks reports whether the value is certainly in the queue for some time.
func (e entry) blocks() bool { return e.put.to < e.take.from }

// forever is the end of time.
const forever = math.MaxInt64

// fifo is the state of the algorithm. Its steps return VerdictOK to continue.
type fifo struct {
	part
	byValue textIndex
	entries []entry
	empties []int32 // dequeues with an empty answer
	open    []int32 // dequeues with unknown outcome, sorted by call
	kept    []int32 // entries that are not known to be dequeued, sorted by the end of put
	sorted  []int32 // entries
	core    []int32 // the core of the violation
}

// collectEnqueues creates an entry for each value.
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
		// The end of time is reserved.
		if op.Call == forever || op.Outcome == OutcomeOK && op.Return == forever {
			return VerdictUnknown
		}
		if isEnqueue, _ := f.shape(i); !isEnqueue || op.Outcome == OutcomeFailed {
			continue
		}
		if _, known := f.byValue.of(f.part, i); known {
			return VerdictUnknown
		}
		f.byValue.put(f.part, i, int32(len(f.entries)))
		e := entry{i, none, span{op.Call, op.Return}, span{forever, forever}}
		if op.Outcome == OutcomeUnknown {
			e.put.to = forever
		}
		f.entries = append(f.entries, e)
	}
	return VerdictOK
}

// collectDequeues sets the takes of the entries.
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
		v, known := f.byValue.of(f.part, i)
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

// matchOpen assigns values that are not known to be dequeued to the dequeues with
// unknown outcome. It removes values that were never in the queue.
func (f *fifo) matchOpen() Verdict {
	f.entries = slices.DeleteFunc(f.entries, func(e entry) bool {
		return e.dequeue == none && f.when(e.enqueue).Outcome == OutcomeUnknown
	})
	f.byValue = textIndex{} // the indices have changed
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

// sort finds an order of the entries, or two that contradict each other.
func (f *fifo) sort() Verdict {
	n := len(f.entries)
	var times byTime
	puts := times.sort(n, func(v int32) int64 { return f.entries[v].put.from })
	putEnds := times.sort(n, func(v int32) int64 { return f.entries[v].put.to })
	takes := times.sort(n, func(v int32) int64 { return f.entries[v].take.from })
	takeEnds := times.sort(n, func(v int32) int64 { return f.entries[v].take.to })

	f.sorted = make([]int32, 0, n)
	obstacles := make([]uint8, n) // initially 2: put and take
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

// order returns the order of the operations: enqueues at the latest beginning of a put
// so far, dequeues at the latest beginning of a take so far. An empty answer waits
// until all earlier values are gone.
func (f *fifo) order() []int32 {
	order := make([]int32, 0, f.len())
	next := 0 // index of the next value to be put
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
			if e.isEmptyAnswer() || next > out && put > take {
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
