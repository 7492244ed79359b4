package linearizability

import (
	"cmp"
	"slices"
)

// leasedMonitor decides most histories of a leased queue in which no value is enqueued twice.
//
// Unlike the other monitors it has no theorem, so it proves each verdict in another way. It builds an
// order greedily, see leasedOrder, and the model has to accept that order. If it gets stuck, Porcupine has
// to reject the history of the few values that were in the way. Otherwise there is no verdict.
func leasedMonitor(p part) finding {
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
	for _, blockers := range []int{0, 1, maxBlockers} { // small cores first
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
	// maxBlockers is the most values in a core, besides that of the operation that is stuck.
	maxBlockers = 6
	// suspectSteps is Porcupine's budget for such a core.
	suspectSteps = 50_000
)

// leasedGuess has the choices that a leasedOrder never takes back.
type leasedGuess struct {
	// time sorts the operations on a value. If it is nil, the history is taken as a hint: it lists these
	// operations in their order, and the enqueues in the order of the queue.
	time func(op *Operation) int64
	// patient means that a value is not given to an unanswered receive while an answered one may take it.
	patient bool
}

var leasedGuesses = []leasedGuess{
	{patient: true},
	{},
	{time: func(op *Operation) int64 { return op.Return }, patient: true},
	{time: func(op *Operation) int64 { return op.Call }},
}

// leasedValue is a value with its operations, as indices of the history.
type leasedValue struct {
	all      []int32
	enqueue  int32   // or none
	answered []int32 // those not yet placed, in the guessed order, without the enqueue
	// expiries and acknowledgements have unknown outcomes. They are sorted by call.
	expiries, acknowledgements []int32
	// spare counts the expiries that the answered receives don't need.
	spare int

	status   leasedStatus
	position int // in the queue, once it has been received
}

type leasedStatus uint8

const (
	neverReceived leasedStatus = iota
	isHeld
	isReturned
	isRemoved
)

// leasedValueOf returns the value that an operation shows.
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

// add adds an operation. It returns false for a second enqueue.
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

// arrange guesses the order of the value's operations.
func (v *leasedValue) arrange(h History, g leasedGuess) {
	h.sortIndices(v.expiries)
	h.sortIndices(v.acknowledgements)
	if g.time != nil {
		slices.SortStableFunc(v.answered, func(a, b int32) int { return cmp.Compare(g.time(&h[a]), g.time(&h[b])) })
	}
	for k := 1; k < len(v.answered); k++ {
		before, op := &h[v.answered[k-1]], &h[v.answered[k]]
		if hasInput[Acknowledge](before) && before.Output == true && op.Output != false { // nothing succeeds after it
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

// sortIndices sorts indices of operations by call.
func (h History) sortIndices(indices []int32) {
	slices.SortStableFunc(indices, func(a, b int32) int { return cmp.Compare(h[a].Call, h[b].Call) })
}

// suspects returns the operation that is stuck, and all operations on its value and on the last values
// that were in its way.
//
// Leaving out the other values is sound, as for unitsOfQueue. An unanswered receive can take a value only
// once after each enqueue or expiry, and the one that was called first can replace any other.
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
