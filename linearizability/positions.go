package linearizability

import (
	"cmp"
	"math"
	"slices"
)

// positions checks objects whose updates take consecutive positions, starting at 0. This covers
// additions of 1 to a counter, whose response is their position, and sends to a log. All other
// operations only observe positions: for example, a read that returns v takes effect after position
// v-1 is taken and before position v is taken.
//
// Position k is taken at some time t(k), which the operations constrain. The lower bounds are the
// call times of the operation that took k and of every operation that found k free. The upper
// bounds are the return times of the operation that took k and of every operation that found k
// taken. Since t must be non-decreasing, a solution exists if and only if no lower bound at
// position j exceeds an upper bound at any position k ≥ j. In that case, let t(k) be the greatest
// lower bound up to k. Every observer then has a valid linearization point within its interval: its
// call time if it found k free, and otherwise the later of t(k) and its call time.
//
// A gap is a position that must have been taken, because a later position was, but whose operation
// is unknown. Gaps are filled by operations with unknown outcomes and by operations that returned
// only an acknowledgement. Operation i fits gap k if and only if i.Call ≤ h(k) and i.Return ≥ l(k),
// where h(k) is the least upper bound from k onwards and l(k) is the greatest lower bound up to k.
// Both h and l are non-decreasing.
//
// Among the operations called by h(k), gap k can always take the one that returns first. Proof:
// consider a solution in which gap k takes b, although a returns first. If a fills a later gap m,
// we can exchange them, since b.Call ≤ h(k) ≤ h(m), b.Return ≥ a.Return ≥ l(m), and a.Return ≥ l(m)
// ≥ l(k). If a fills no gap, then it is optional, so it never returned. In that case b never
// returned either, and is also optional. The time of gap k is the maximum of l(k) and the call
// times of all fillers so far. None of those calls is later than the return of gap k's filler,
// because otherwise that filler would have been available for an earlier gap, and would have been
// chosen for returning first.
//
// Acknowledged operations that fill no gap take the positions after all known positions, in order
// of return time, since those positions have no upper bounds. The remaining operations with unknown
// outcomes never take effect, because no response depends on them.
type positions struct {
	objectHistory
	taker     []int32 // for each counter value or log offset, the update that is known to have taken it, or none
	lower     []bound // earliest time at which each position can be taken, including positions beyond len(taker)
	upper     []bound
	waiting   []int32 // updates whose position is unknown, because they have an unknown outcome or returned no value
	fillers   []int32 // the operation that fills each gap
	gaps      []int32 // positions that have no known taker
	observers []observer
}

// bound is a lower or upper limit on the time at which a position (a counter value or log offset)
// was taken. The op field identifies the operation that imposes the limit, or is none if there is
// no limit.
type bound struct {
	at int64
	op int32
}

// observer is a read of a counter or log. It takes effect at its call time, or when the last update
// that it saw (at position after) takes effect, whichever is later. Operations at the same instant
// are ordered by slot, where the update at position k has slot 2k+1.
type observer struct {
	op    int32
	after int32 // position that must already be taken, or none
	slot  int64
}

// newPositions returns the checker state for a counter or log in which the first n updates are
// known to have happened. Up to ackOnly more may follow, from updates that were acknowledged
// without a value.
func newPositions(p objectHistory, n, ackOnly int64) *positions {
	s := &positions{objectHistory: p, taker: make([]int32, n), lower: make([]bound, n+ackOnly), upper: make([]bound, n)}
	for k := range s.lower {
		s.lower[k] = bound{math.MinInt64, none}
	}
	for k := range s.taker {
		s.taker[k], s.upper[k] = none, bound{math.MaxInt64, none}
	}
	return s
}

// notBefore records that position k (a counter value or log offset) was still free when operation i
// was called. It ignores positions that are too high for any operation to take.
func (p *positions) notBefore(k int64, i int32) {
	if k < int64(len(p.lower)) && (p.lower[k].op == none || p.when(i).Call > p.lower[k].at) {
		p.lower[k] = bound{p.when(i).Call, i}
	}
}

// notAfter records that position k (a counter value or log offset) had already been taken when
// operation i returned.
func (p *positions) notAfter(k int64, i int32) {
	op := p.when(i)
	if op.Outcome == OutcomeOK && (p.upper[k].op == none || op.Return < p.upper[k].at) {
		p.upper[k] = bound{op.Return, i}
	}
}

// take records that operation i is the update at position k of the counter or log.
func (p *positions) take(k int64, i int32) {
	p.taker[k] = i
	p.notBefore(k, i)
	p.notAfter(k, i)
}

// conflict proves that the updates to a counter or log cannot be ordered in time.
type conflict struct {
	kind        conflictKind
	low, high   int32 // conflicting positions; low is at most high
	late, early int32 // operation indexes
}

// conflictKind specifies how the fields of a conflict prove a violation.
type conflictKind uint8

const (
	// crossedBounds means that operation early shows that position high was already taken.
	// Operation late was called after early returned, yet shows that position low was still free.
	crossedBounds conflictKind = iota
	// tooFewUpdates means that operation early shows that position high was already taken, although
	// too few updates had been called by then to fill all positions up to low. There is no
	// operation late.
	tooFewUpdates
	// tooManyUpdates means that operation late shows that position low was still free, although the
	// updates that had been acknowledged before its call, which include early, must have taken that
	// position. There is no position high.
	tooManyUpdates
)

// solve returns a linearization point for each successive update to the counter or log, or a
// conflict that proves that no valid points exist.
func (p *positions) solve() (points []int64, why *conflict) {
	for k, i := range p.taker {
		if i == none {
			p.gaps = append(p.gaps, int32(k))
		}
	}
	slices.SortStableFunc(p.waiting, func(a, b int32) int { return cmp.Compare(p.when(a).Call, p.when(b).Call) })
	p.fillers = make([]int32, 0, min(len(p.waiting), len(p.gaps)))
	t := timing{positions: p, points: make([]int64, len(p.taker)), point: math.MinInt64, latest: -1, called: returnHeap{objectHistory: p.objectHistory}}
	earliest := p.earliestUppers()
	for k := range p.taker {
		high := earliest[k]
		if low := p.lower[k]; low.op != none && high != none && low.at > p.upper[high].at {
			return nil, &conflict{kind: crossedBounds, low: int32(k), high: high, late: low.op, early: p.upper[high].op}
		}
		t.advanceTo(k)
		if p.taker[k] == none {
			t.callUntil(high)
			if t.called.empty() {
				return nil, &conflict{kind: tooFewUpdates, low: int32(k), high: high, late: none, early: p.upper[high].op}
			}
			if why := t.fill(); why != nil {
				return nil, why
			}
		}
		t.points[k] = t.point
	}
	return t.end()
}

// earliestUppers returns, for each position k in the sequence of updates, the position at or after
// k that must be taken soonest. Updates take effect in order, so that deadline also applies to k.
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

// timing assigns linearization points to the successive updates of a counter or log.
type timing struct {
	*positions
	points []int64
	point  int64      // linearization point of the previous position
	latest int        // position whose earliest possible time is the latest seen so far, or -1
	called returnHeap // waiting operations that have already been called
	next   int        // index in waiting of the next operation to push onto the called heap
}

// advanceTo advances the current linearization point, if necessary, to the earliest time at which
// the update at position k can take effect.
func (t *timing) advanceTo(k int) {
	if t.lower[k].op != none && (t.latest < 0 || t.lower[k].at > t.lower[t.latest].at) {
		t.latest = k
		t.point = max(t.point, t.lower[k].at)
	}
}

// callUntil collects the candidates for a position that no response accounts for. It adds to
// t.called every update with an unknown position that was called by the time position high must
// have been taken.
func (t *timing) callUntil(high int32) {
	for t.next < len(t.waiting) && (high == none || t.when(t.waiting[t.next]).Call <= t.upper[high].at) {
		t.called.push(t.waiting[t.next])
		t.next++
	}
}

// fill assigns the next unclaimed counter value or log offset to the candidate update that returns
// first. It returns a conflict if that update had returned before the position could be taken.
func (t *timing) fill() *conflict {
	i := t.called.pop()
	if t.latest >= 0 && t.when(i).end() < t.lower[t.latest].at {
		return &conflict{kind: tooManyUpdates, low: int32(t.latest), high: none, late: t.lower[t.latest].op, early: i}
	}
	t.fillers = append(t.fillers, i)
	t.point = max(t.point, t.when(i).Call)
	return nil
}

// end places the remaining acknowledged updates after all positions that clients observed. The
// remaining updates with unknown outcomes sort last, and never take effect.
func (t *timing) end() (points []int64, why *conflict) {
	t.callUntil(none)
	for !t.called.empty() && t.when(t.called.heap[0]).Outcome == OutcomeOK {
		t.advanceTo(len(t.taker))
		if why := t.fill(); why != nil {
			return nil, why
		}
		t.taker, t.points = append(t.taker, none), append(t.points, t.point)
	}
	return t.points, nil
}

// order returns the linearization, by merging the reads into the sequence of updates, whose
// linearization points are given.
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

// calledBy returns the updates with an unknown position that had been called by the time operation
// early returned.
func (p *positions) calledBy(early int32) []int32 {
	var called []int32
	for _, i := range p.waiting {
		if p.when(i).Call <= p.when(early).Return {
			called = append(called, i)
		}
	}
	return called
}

// gapsUpTo returns how many counter values or log offsets up to and including k have no update that
// is known to have taken them.
func (p *positions) gapsUpTo(k int32) int64 {
	n, found := slices.BinarySearch(p.gaps, k)
	if found {
		n++
	}
	return int64(n)
}

// opPosition pairs an operation with the counter value or log offset that it is given in a
// renumbered counterexample.
type opPosition struct {
	op       int32
	position int64
}

// renumber builds a counterexample from the operations in moved, whose counter values or log
// offsets it rewrites, and the operations in same, which it copies unchanged. Duplicates in moved
// are ignored.
func (p objectHistory) renumber(moved []opPosition, same []int32) History {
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
