package linearizability

import (
	"cmp"
	"math"
	"slices"
)

// leasedOrder builds a linearization of a leased queue in one pass through time.
//
// Only a free value can be in the way of another operation. So receives and acknowledgements take effect
// as early as possible, and expiries as late as possible. An enqueue gets its moment in hindsight, when its
// value is first received. An operation without an answer happens only if another one needs it.
type leasedOrder struct {
	leasedGuess
	h          History
	values     []*leasedValue // by operation; nil for a receive without a value
	unanswered []int32        // receives, by call
	taken      int            // how many of them have been placed

	confirmed []*leasedValue // by the return of their enqueues
	hinted    []*leasedValue // in the order of the queue, if the guess has one
	returned  []*leasedValue // those that are free again, by place
	positions int

	now     int64
	floor   int64   // the earliest moment for the next enqueue
	pending []int32 // answered operations that have been called, and not placed
	placed  []bool
	points  []leasedPoint
	work    int // how many more operations may be tried

	stuck    int32                    // the operation that found no place, or none
	blockers map[int32][]*leasedValue // the last values that were in the way of each pending operation
}

// leasedPoint is when an operation takes effect.
type leasedPoint struct {
	op int32
	at int64
}

// newLeasedOrder returns false if a value is enqueued twice.
func newLeasedOrder(h History, g leasedGuess) (*leasedOrder, bool) {
	o := &leasedOrder{
		leasedGuess: g, h: h, values: make([]*leasedValue, len(h)), placed: make([]bool, len(h)),
		floor: math.MinInt64, stuck: none, blockers: make(map[int32][]*leasedValue),
		work: 2_000_000 + 200*len(h), // only thousands of concurrent operations need more
	}
	byText := make(map[string]*leasedValue)
	for i := range int32(len(h)) {
		switch text, has := leasedValueOf(&h[i]); {
		case h[i].Outcome == OutcomeFailed:
		case has:
			if byText[text] == nil {
				byText[text] = &leasedValue{enqueue: none}
			}
			o.values[i] = byText[text]
			if !o.values[i].add(i, &h[i]) {
				return nil, false
			}
		case h[i].Outcome == OutcomeUnknown:
			o.unanswered = append(o.unanswered, i)
		}
	}
	for _, v := range byText {
		v.arrange(h, g)
	}
	for i, v := range o.values {
		if v == nil || v.enqueue != int32(i) {
			continue
		}
		if h[i].Outcome == OutcomeOK {
			o.confirmed = append(o.confirmed, v)
		}
		if g.time == nil && o.isNeeded(v) {
			o.hinted = append(o.hinted, v)
		}
	}
	slices.SortStableFunc(o.confirmed, func(a, b *leasedValue) int { return cmp.Compare(h[a.enqueue].Return, h[b.enqueue].Return) })
	h.sortIndices(o.unanswered)
	return o, true
}

// build returns an order, or false if it finds none.
func (o *leasedOrder) build() (order []int32, found bool) {
	var times []int64
	var answered []int32
	for i := range o.h {
		op := &o.h[i]
		times = append(times, op.Call)
		if op.Outcome == OutcomeOK && !hasInput[Enqueue](op) {
			times = append(times, op.Return)
			answered = append(answered, int32(i))
		}
	}
	slices.Sort(times)
	o.h.sortIndices(answered)
	for _, now := range slices.Compact(times) {
		o.now = now
		for o.isCalled(answered) {
			o.pending = append(o.pending, answered[0])
			answered = answered[1:]
		}
		if !o.placePending() {
			return nil, false
		}
	}
	for _, v := range o.confirmed {
		if v.status == neverReceived {
			o.points = append(o.points, leasedPoint{v.enqueue, o.enqueuedAt(v)})
		}
	}
	slices.SortStableFunc(o.points, func(a, b leasedPoint) int { return cmp.Compare(a.at, b.at) })
	for _, m := range o.points {
		order = append(order, m.op)
	}
	return order, true
}

// isCalled reports whether a list has a first operation, and that has been called.
func (o *leasedOrder) isCalled(list []int32) bool { return len(list) > 0 && o.h[list[0]].Call <= o.now }

// isNeeded reports whether a remaining answer shows that a value is received.
func (o *leasedOrder) isNeeded(v *leasedValue) bool {
	return slices.ContainsFunc(v.answered, func(i int32) bool { return o.h[i].Output != false })
}

// placePending places what can be placed now. It returns false if an operation returns without a place.
func (o *leasedOrder) placePending() bool {
	for o.work > 0 {
		if o.tryAll(o.placeIfHarmless) || o.tryAll(o.clearTheWay) || o.tryAll(o.endLeaseIfDue) {
			continue
		}
		if late := slices.IndexFunc(o.pending, o.isDue); late >= 0 {
			o.stuck = o.pending[late]
		}
		return o.stuck == none
	}
	return false
}

func (o *leasedOrder) isDue(i int32) bool { return o.h[i].Return <= o.now }

// tryAll tries a move for each pending operation, and reports whether anything was placed.
func (o *leasedOrder) tryAll(move func(i int32)) bool {
	before := len(o.points)
	o.work -= len(o.pending)
	for _, i := range o.pending {
		if !o.placed[i] {
			move(i)
		}
	}
	o.pending = slices.DeleteFunc(o.pending, func(i int32) bool { return o.placed[i] })
	return len(o.points) > before
}

// placeIfHarmless places an operation if that explains its answer, and leaves no other value free.
func (o *leasedOrder) placeIfHarmless(i int32) {
	op, v := &o.h[i], o.values[i]
	switch {
	case v == nil:
		if o.blockerOf(nil) == nil {
			o.place(i)
			o.floor = o.now
		}
	case hasInput[Receive](op):
		if expiry, ready := o.readyFor(v, i); ready && o.blockerOf(v) == nil {
			if expiry != nil {
				o.placeFirst(expiry)
			}
			o.hold(v)
			o.placeFirst(&v.answered)
		}
	case v.answered[0] != i:
	case op.Output == false && v.status != isHeld:
		o.placeFirst(&v.answered)
	case op.Output == true && v.status == isHeld && hasInput[Acknowledge](op):
		o.placeFirst(&v.answered)
		v.status = isRemoved
	}
}

// readyFor reports whether a receive can be the next operation on its value. If a lease has to end first,
// it returns the list that begins with that expiry.
func (o *leasedOrder) readyFor(v *leasedValue, receive int32) (expiry *[]int32, ready bool) {
	switch next := &o.h[v.answered[0]]; {
	case v.status != isHeld:
		return nil, v.answered[0] == receive && o.isFree(v)
	case v.answered[0] == receive:
		return &v.expiries, o.isCalled(v.expiries)
	default:
		return &v.answered, v.answered[1] == receive && hasInput[Expire](next) && next.Output == true && o.isCalled(v.answered)
	}
}

// isFree reports whether a value can be in the queue now, without a lease.
func (o *leasedOrder) isFree(v *leasedValue) bool {
	return v.status == isReturned || v.status == neverReceived && v.enqueue != none && o.h[v.enqueue].Call <= o.now
}

// clearTheWay lets an unanswered receive take a value, if an operation needs that.
func (o *leasedOrder) clearTheWay(i int32) {
	op, v := &o.h[i], o.values[i]
	if !hasInput[Receive](op) {
		if op.Output == true && v.answered[0] == i && o.isFree(v) {
			o.take(v, i)
		}
		return
	}
	if v != nil {
		if _, ready := o.readyFor(v, i); !ready {
			return
		}
	}
	if blocker := o.blockerOf(v); blocker != nil {
		o.take(blocker, i)
	}
}

// take gives a value, or the first one before it, to an unanswered receive.
func (o *leasedOrder) take(v *leasedValue, waiting int32) {
	for range 3 { // blockerOf has three rules. A wrong hint may make them go round in circles.
		o.noteBlocker(waiting, v)
		if o.isFree(v) {
			v = cmp.Or(o.blockerOf(v), v)
		}
	}
	if !o.isCalled(o.unanswered[o.taken:]) || !o.isFree(v) || o.blockerOf(v) != nil {
		return
	}
	if len(v.answered) > 0 && hasInput[Receive](&o.h[v.answered[0]]) {
		comesInTime := o.h[v.answered[0]].Call <= o.h[waiting].Return
		if v.spare <= 0 || o.patient && comesInTime {
			return
		}
		v.spare--
	}
	o.hold(v)
	o.place(o.unanswered[o.taken])
	o.taken++
}

func (o *leasedOrder) noteBlocker(waiting int32, v *leasedValue) {
	if known := o.blockers[waiting]; !slices.Contains(known, v) {
		o.blockers[waiting] = append(known[max(0, len(known)-maxBlockers):], v)
	}
}

// endLeaseIfDue ends the lease of a value, if an operation on it can't wait any longer.
func (o *leasedOrder) endLeaseIfDue(i int32) {
	v := o.values[i]
	if !o.isDue(i) || v == nil || v.status != isHeld || !o.isCalled(v.answered) {
		return
	}
	switch next := &o.h[v.answered[0]]; {
	case next.Output == true && hasInput[Expire](next):
		o.placeFirst(&v.answered)
		o.release(v)
	case next.Output != false:
	case !o.isNeeded(v) && o.isCalled(v.acknowledgements):
		o.placeFirst(&v.acknowledgements)
		v.status = isRemoved
	case o.isCalled(v.expiries):
		o.placeFirst(&v.expiries)
		o.release(v)
	}
}

// blockerOf returns a free value that a receive would get instead of v, or nil. For v == nil, it returns
// one that keeps the queue from being empty.
func (o *leasedOrder) blockerOf(v *leasedValue) *leasedValue {
	isNew := v == nil || v.status == neverReceived
	if len(o.returned) > 0 && (isNew || o.returned[0].position < v.position) {
		return o.returned[0]
	}
	if !isNew {
		return nil
	}
	point := o.now
	if v != nil {
		point = o.enqueuedAt(v)
	}
	if first := firstNew(&o.confirmed); first != nil && o.h[first.enqueue].Return < point {
		return first
	}
	if first := firstNew(&o.hinted); v != nil && first != v && o.isNeeded(v) {
		return first
	}
	return nil
}

// firstNew returns the first value of a list that was never received, and drops those before it.
func firstNew(list *[]*leasedValue) *leasedValue {
	for len(*list) > 0 {
		if first := (*list)[0]; first.status == neverReceived {
			return first
		}
		*list = (*list)[1:]
	}
	return nil
}

// enqueuedAt returns the earliest moment for the enqueue of a value that was never received.
func (o *leasedOrder) enqueuedAt(v *leasedValue) int64 { return max(o.h[v.enqueue].Call, o.floor) }

// hold is called just before a receive takes a value that has no blocker.
func (o *leasedOrder) hold(v *leasedValue) {
	switch v.status {
	case neverReceived:
		o.floor = o.enqueuedAt(v)
		o.points = append(o.points, leasedPoint{v.enqueue, o.floor})
		o.positions++
		v.position = o.positions
	case isReturned:
		o.returned = o.returned[1:]
	}
	v.status = isHeld
}

// release returns a value to its place.
func (o *leasedOrder) release(v *leasedValue) {
	at, _ := slices.BinarySearchFunc(o.returned, v, func(a, b *leasedValue) int { return cmp.Compare(a.position, b.position) })
	o.returned = slices.Insert(o.returned, at, v)
	v.status = isReturned
}

func (o *leasedOrder) place(i int32) {
	o.placed[i] = true
	o.points = append(o.points, leasedPoint{i, o.now})
	delete(o.blockers, i)
}

// placeFirst places the first operation of a list, and removes it.
func (o *leasedOrder) placeFirst(list *[]int32) {
	o.place((*list)[0])
	*list = (*list)[1:]
}
