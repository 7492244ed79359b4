package linearizability

import (
	"cmp"
	"slices"
)

// leasedMonitor decides most leased queue histories in which no value is enqueued twice.
//
// Unlike the other monitors, it is a heuristic, so it verifies each verdict independently. It
// builds a linearization greedily (see leasedOrder) and replays it against the model. If the
// construction gets stuck, it extracts the operations on the few values involved, and reports a
// violation only if Porcupine rejects them. Otherwise it leaves the history undecided.
func leasedMonitor(p objectHistory) finding {
	m := LeasedQueue()
	h := p.history()
	var stuck []*leasedOrder
	for _, g := range leasedGuesses {
		o, unique := newLeasedOrder(h, g)
		if !unique {
			return finding{}
		}
		if order, found := o.build(); found && m.replay(p, order) == nil {
			return finding{verdict: VerdictOK, order: order}
		}
		if o.stuck != none {
			stuck = append(stuck, o)
		}
	}
	for _, blockers := range []int{0, 1, maxBlockers} { // try the smallest cores first
		for _, o := range stuck {
			core := p.pick(o.suspects(blockers))
			if verdict, _ := m.decideInSteps(core, suspectSteps); verdict == VerdictViolation {
				return finding{verdict: VerdictViolation, core: core}
			}
		}
	}
	return finding{}
}

const (
	// maxBlockers limits the size of a candidate counterexample. It is the maximum number of queue
	// values to include because they were ahead of an operation that could not be linearized.
	maxBlockers = 6
	// suspectSteps is the maximum number of steps that Porcupine may take to confirm that a
	// candidate counterexample is not linearizable.
	suspectSteps = 50_000
)

// leasedGuess holds the heuristics for one greedy attempt to linearize a leased queue history. An
// attempt never backtracks, so the checker tries several sets of heuristics.
type leasedGuess struct {
	// time returns the sort key that orders the operations on each value. If it is nil, the
	// history's own order serves as a hint: we assume that it lists the operations on each value in
	// effect order, and the enqueues in queue order.
	time func(op *Operation) int64
	// patient prevents a receive with an unknown outcome from taking a value that a completed
	// receive may still take.
	patient bool
}

var leasedGuesses = []leasedGuess{
	{patient: true},
	{},
	{time: func(op *Operation) int64 { return op.Return }, patient: true},
	{time: func(op *Operation) int64 { return op.Call }},
}

// leasedValue tracks one queue value and the operations on it, which are stored as indexes into the
// history.
type leasedValue struct {
	all      []int32
	enqueue  int32   // index of the enqueue, or none
	answered []int32 // completed operations not yet linearized, in their assumed order, excluding the enqueue
	// expiries and acknowledgements list the Expire and Acknowledge operations with unknown
	// outcomes, sorted by call time.
	expiries, acknowledgements []int32
	// spare is the number of possible lease expiries left over after explaining every observed
	// redelivery of the value.
	spare int

	status   leasedStatus
	position int // position in the queue, assigned on the first receive
}

type leasedStatus uint8

const (
	neverReceived leasedStatus = iota
	isHeld
	isReturned
	isRemoved
)

// leasedValueOf returns the queue value that appears in op's input or output, if any.
func leasedValueOf(op *Operation) (value string, has bool) {
	switch in := op.Input.(type) {
	case Enqueue:
		return in.Value, true
	case Acknowledge:
		return in.Value, true
	case Expire:
		return in.Value, true
	}
	value, has = op.Output.(string)
	return value, has && op.Outcome == OutcomeOK
}

// add records operation i for this value. It returns false if the value is enqueued a second time.
func (v *leasedValue) add(i int32, op *Operation) bool {
	v.all = append(v.all, i)
	switch {
	case hasInput[Enqueue](op) && v.enqueue != none:
		return false
	case hasInput[Enqueue](op):
		v.enqueue = i
	case op.Outcome == OutcomeOK:
		v.answered = append(v.answered, i)
	case hasInput[Expire](op):
		v.expiries = append(v.expiries, i)
	default:
		v.acknowledgements = append(v.acknowledgements, i)
	}
	return true
}

// arrange sorts the value's operations into the order in which they are assumed to take effect.
func (v *leasedValue) arrange(h History, g leasedGuess) {
	h.sortIndices(v.expiries)
	h.sortIndices(v.acknowledgements)
	if g.time != nil {
		slices.SortStableFunc(v.answered, func(a, b int32) int { return cmp.Compare(g.time(&h[a]), g.time(&h[b])) })
	}
	for k := 1; k < len(v.answered); k++ {
		before, op := &h[v.answered[k-1]], &h[v.answered[k]]
		// no operation can succeed after a successful acknowledgement
		if hasInput[Acknowledge](before) && before.Output == true && op.Output != false {
			v.answered[k-1], v.answered[k] = v.answered[k], v.answered[k-1]
		}
	}
	v.spare = len(v.expiries)
	for k := 1; k < len(v.answered); k++ {
		if hasInput[Receive](&h[v.answered[k-1]]) && hasInput[Receive](&h[v.answered[k]]) {
			v.spare--
		}
	}
}

func hasInput[In Input](op *Operation) bool {
	_, has := op.Input.(In)
	return has
}

// sortIndices sorts a slice of operation indexes by call time.
func (h History) sortIndices(indices []int32) {
	slices.SortStableFunc(indices, func(a, b int32) int { return cmp.Compare(h[a].Call, h[b].Call) })
}

// suspects returns a candidate counterexample after the greedy linearization has failed. It
// contains the operation that could not be placed, and all operations on its value. It also
// contains all operations on the values that were most recently ahead of that value in the queue;
// blockers limits how many such values are included.
//
// Omitting the other values is sound, by the argument at unitsOfQueue. Receives with unknown
// outcomes can take a value only once per enqueue or expiry, and the earliest such receive can
// substitute for any other, so we include only as many as could be needed.
func (o *leasedOrder) suspects(blockers int) []int32 {
	inTheWay := o.blockers[o.stuck]
	values := slices.Clone(inTheWay[max(0, len(inTheWay)-blockers):])
	if own := o.values[o.stuck]; own != nil {
		values = append(values, own)
	}
	chosen := []int32{o.stuck}
	chances := 0
	for _, v := range values {
		chosen = append(chosen, v.all...)
		for _, i := range v.all {
			if hasInput[Enqueue](&o.h[i]) || hasInput[Expire](&o.h[i]) {
				chances++
			}
		}
	}
	return append(chosen, o.unanswered[:min(chances, len(o.unanswered))]...)
}
