package linearizability

import (
	"cmp"
	"math"
	"slices"
)

// positions checks objects whose operations take numbered positions, in order, starting
// with 0: additions of 1 to a counter, whose answer is their position, and sends to a
// log. Other operations observe positions: a read of v comes after position v-1 is
// taken and before position v is.
//
// Position k is taken at some moment t(k), which operations bound. Lower bounds are the
// call of the operation that took k, and the call of each operation that found k free.
// Upper bounds are the return of the operation that took k, and the return of each
// operation that found k taken. The moments must not decrease. They therefore exist if
// and only if no lower bound at a position j exceeds an upper bound at a position k ≥
// j. In that case, let t(k) be the greatest lower bound up to k. Every observing
// operation then has a suitable moment in its interval: its call if it found k free,
// and otherwise the later of t(k) and its call.
//
// Gaps are positions that must have been taken, because a later one was, but not by a
// known operation. They are filled by operations with unknown outcome and by those that
// were only acknowledged. Operation i fits into gap k if and only if i.Call ≤ h(k), the
// least upper bound from k on, and i.Return ≥ l(k), the greatest lower bound up to k.
// Both h and l only grow with k.
//
// Of the operations called by h(k), gap k can always take the one that returns first.
// Proof: take a solution in which gap k takes b, although a returns first. If a is in a
// later gap m, exchange them: b.Call ≤ h(k) ≤ h(m), b.Return ≥ a.Return ≥ l(m), and
// a.Return ≥ l(m) ≥ l(k). If a is in no gap, it need not be in one, so it never
// returned. Then b never returned either, and need not be in a gap. The moment of gap k
// is the maximum of l(k) and the calls of all fillers so far. None of these calls is
// after the filler's own return: otherwise the filler would have been called by an
// earlier h and returned first.
//
// Acknowledged operations that are in no gap take positions after all known ones. These
// have no upper bounds, and the operation that returns first goes first. Remaining
// operations with unknown outcome never happen, because no answer counts them.
type positions struct {
	part
	taker     []int32 // by position: the operation that is known to have taken it, or none
	lower     []bound // also of positions after the known ones
	upper     []bound
	waiting   []int32 // operations that may fill any gap: with unknown outcome, or only acknowledged
	fillers   []int32 // by gap: the operation that fills it
	gaps      []int32 // positions
	observers []observer
}

// bound is a moment with the operation that causes it, or none.
type bound struct {
	at int64
	op int32
}

// observer is an operation that only observes. It happens at its call or when position
// after is taken, whichever is later. Ties are broken by slot: position k has slot
// 2k+1.
type observer struct {
	op    int32
	after int32 // a position, or none
	slot  int64
}

// newPositions returns the state for n positions that are known to be taken, and up to
// behind further ones.
func newPositions(p part, n, ackOnly int64) *positions {
	s := &positions{part: p, taker: make([]int32, n), lower: make([]bound, n+ackOnly), upper: make([]bound, n)}
	for k := range s.lower {
		s.lower[k] = bound{math.MinInt64, none}
	}
	for k := range s.taker {
		s.taker[k], s.upper[k] = none, bound{math.MaxInt64, none}
	}
	return s
}

// notBefore stores that position k was not taken before an operation's call. Positions
// beyond the last can't be taken.
func (p *positions) notBefore(k int64, i int32) {
	if k < int64(len(p.lower)) && (p.lower[k].op == none || p.when(i).Call > p.lower[k].at) {
		p.lower[k] = bound{p.when(i).Call, i}
	}
}

// notAfter stores that position k had been taken when an operation returned.
func (p *positions) notAfter(k int64, i int32) {
	op := p.when(i)
	if op.Outcome == OutcomeOK && (p.upper[k].op == none || op.Return < p.upper[k].at) {
		p.upper[k] = bound{op.Return, i}
	}
}

// take stores which operation took position k.
func (p *positions) take(k int64, i int32) {
	p.taker[k] = i
	p.notBefore(k, i)
	p.notAfter(k, i)
}

// conflict proves that the moments don't exist: the late operation, which bounds position
// low, was called after the early operation, which bounds position high, had returned.
// If short is true, too few operations were called before the early one returned to
// fill the gaps up to low. If missed is true, too many operations had been acknowledged
// when the late one was called, so that it could not find position low free.
type conflict struct {
	low, high   int32 // positions
	late, early int32 // operations
	short       bool
	missed      bool
}

// solve finds the moments, or the reason why there are none.
func (p *positions) solve() (points []int64, why *conflict) {
	for k, i := range p.taker {
		if i == none {
			p.gaps = append(p.gaps, int32(k))
		}
	}
	slices.SortStableFunc(p.waiting, func(a, b int32) int { return cmp.Compare(p.when(a).Call, p.when(b).Call) })
	p.fillers = make([]int32, 0, min(len(p.waiting), len(p.gaps)))
	t := timing{positions: p, points: make([]int64, len(p.taker)), point: math.MinInt64, latest: -1, called: returnHeap{part: p.part}}
	earliest := p.earliestUppers()
	for k := range p.taker {
		high := earliest[k]
		if low := p.lower[k]; low.op != none && high != none && low.at > p.upper[high].at {
			return nil, &conflict{low: int32(k), high: high, late: low.op, early: p.upper[high].op}
		}
		t.later(k)
		if p.taker[k] == none {
			t.callUntil(high)
			if t.called.empty() {
				return nil, &conflict{low: int32(k), high: high, late: none, early: p.upper[high].op, short: true}
			}
			if why := t.fill(); why != nil {
				return nil, why
			}
		}
		t.points[k] = t.point
	}
	return t.end()
}

// earliestUppers returns, for each position, the position with the earliest upper bound
// from there on.
func (p *positions) earliestUppers() []int32 {
	earliest := make([]int32, len(p.upper)+1)
	earliest[len(p.upper)] = none
	for k := len(p.upper) - 1; k >= 0; k-- {
		earliest[k] = earliest[k+1]
		if p.upper[k].op != none && (earliest[k] == none || p.upper[k].at < p.upper[earliest[k]].at) {
			earliest[k] = int32(k)
		}
	}
	return earliest
}

// timing assigns a moment to one position after another.
type timing struct {
	*positions
	points []int64
	point  int64      // of the previous position
	latest int        // position of the greatest lower bound so far; negative if there is none
	called returnHeap // waiting operations that have been called
	next   int        // index of the first waiting operation that has not been called
}

// later moves the current moment to a position's lower bound if that is later.
func (t *timing) later(k int) {
	if t.lower[k].op != none && (t.latest < 0 || t.lower[k].at > t.lower[t.latest].at) {
		t.latest = k
		t.point = max(t.point, t.lower[k].at)
	}
}

// callUntil adds waiting operations that were called by the upper bound of position
// high, so that they may fill the current gap.
func (t *timing) callUntil(high int32) {
	for t.next < len(t.waiting) && (high == none || t.when(t.waiting[t.next]).Call <= t.upper[high].at) {
		t.called.push(t.waiting[t.next])
		t.next++
	}
}

// fill assigns the next position to the called operation that returns first.
func (t *timing) fill() *conflict {
	i := t.called.pop()
	if t.latest >= 0 && t.when(i).end() < t.lower[t.latest].at {
		return &conflict{low: int32(t.latest), high: none, late: t.lower[t.latest].op, early: i, missed: true}
	}
	t.fillers = append(t.fillers, i)
	t.point = max(t.point, t.when(i).Call)
	return nil
}

// end assigns positions at the end to operations that returned but filled no gap.
// Operations that don't return come last and never happen.
func (t *timing) end() (points []int64, why *conflict) {
	t.callUntil(none)
	for !t.called.empty() && t.when(t.called.heap[0]).Outcome == OutcomeOK {
		t.later(len(t.taker))
		if why := t.fill(); why != nil {
			return nil, why
		}
		t.taker, t.points = append(t.taker, none), append(t.points, t.point)
	}
	return t.points, nil
}

// order merges the observing operations with those that take a position.
func (p *positions) order(points []int64) []int32 {
	when := func(v observer) int64 {
		if v.after == none {
			return p.when(v.op).Call
		}
		return max(p.when(v.op).Call, points[v.after])
	}
	slices.SortFunc(p.observers, func(a, b observer) int {
		return cmp.Or(cmp.Compare(when(a), when(b)), cmp.Compare(a.slot, b.slot), cmp.Compare(a.op, b.op))
	})
	order := make([]int32, 0, len(p.taker)+len(p.observers))
	observers, gap := p.observers, 0
	for k, i := range p.taker {
		for len(observers) > 0 && cmp.Or(cmp.Compare(when(observers[0]), points[k]), cmp.Compare(observers[0].slot, int64(2*k+1))) < 0 {
			order = append(order, observers[0].op)
			observers = observers[1:]
		}
		if i == none {
			i = p.fillers[gap]
			gap++
		}
		order = append(order, i)
	}
	for _, v := range observers {
		order = append(order, v.op)
	}
	return order
}

// calledBy returns the waiting operations that had been called when another one
// returned.
func (p *positions) calledBy(early int32) []int32 {
	var called []int32
	for _, i := range p.waiting {
		if p.when(i).Call <= p.when(early).Return {
			called = append(called, i)
		}
	}
	return called
}

// gapsUpTo returns the number of gaps up to a position.
func (p *positions) gapsUpTo(k int32) int64 {
	n, found := slices.BinarySearch(p.gaps, k)
	if found {
		n++
	}
	return int64(n)
}

// placed is an operation with its position in a core.
type placed struct {
	op       int32
	position int64
}

// renumber creates a core from operations with new positions and from unchanged ones.
// The list moved may contain an operation twice.
func (p part) renumber(moved []placed, same []int32) History {
	h := p.pick(same)
	seen := make(map[int32]bool)
	for _, m := range moved {
		if seen[m.op] {
			continue
		}
		seen[m.op] = true
		op := p.at(m.op)
		switch {
		case op.Input.op() == (Poll{}).op():
			op.Input = Poll{m.position}
		case op.Outcome == OutcomeOK && op.Output != nil:
			op.Output = m.position
		}
		h = append(h, op)
	}
	h.sortByCall()
	return h
}
