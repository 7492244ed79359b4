package linearizability

import (
	"cmp"
	"slices"
)

// maxFailures is the maximum number of failed operations to try as the cause of an incorrect
// response.
const maxFailures = 5

// failedSource considers the operations that tried to write the value returned by read before read
// returned. If all of them were rejected, it returns the last. Otherwise it returns the zero
// Operation.
func (p objectHistory) failedSource(read *Operation) (source Operation) {
	for i := range p.len() {
		op := p.at(i)
		switch {
		case op.Key != read.Key || op.Call > read.Return || !op.writesValue(read.Output):
		case !op.isRejected():
			return Operation{}
		case source.Outcome == 0 || op.Call > source.Call:
			source = op
		}
	}
	return source
}

// isRejected reports whether the client was told that o had no effect.
func (o *Operation) isRejected() bool {
	if o.Outcome == OutcomeFailed {
		return true
	}
	_, swaps := o.Input.(CompareAndSwap)
	return swaps && o.Output == false
}

// failedCause returns a failed operation that would have made the response of wrong correct by
// taking effect, or the zero Operation if it finds none. The history h must exclude failed
// operations and end with the incorrect response.
func (r *Report) failedCause(h History, wrong *Operation) Operation {
	var suspects History
	for i := range r.whole.len() {
		if op := r.whole.at(i); op.Outcome == OutcomeFailed && op.Key == wrong.Key && op.Call <= wrong.Return && op.mayCause(wrong) {
			suspects = append(suspects, op)
		}
	}
	slices.SortStableFunc(suspects, func(a, b Operation) int { return cmp.Compare(b.Call, a.Call) })
	clock := startBudget(explainingTime)
	for _, op := range suspects[:min(len(suspects), maxFailures)] {
		open := Operation{Client: op.Client, Key: op.Key, Input: op.Input, Call: op.Call, Outcome: OutcomeUnknown}
		if r.verdictOn(append(slices.Clip(h), open), startBudget(clock.share(maxFailures))) == VerdictOK {
			return op
		}
	}
	return Operation{}
}

// mayCause reports whether o's effect could account for the response of other.
func (o *Operation) mayCause(other *Operation) bool {
	switch o.Input.(type) {
	case Add, Send:
		return true
	}
	if swap, swaps := other.Input.(CompareAndSwap); swaps {
		return other.Output == true && o.writesValue(swap.Old)
	}
	// for example, an Insert and a Contains of the same element
	if value, has := text(other.Input); has && o.writesValue(value) {
		return true
	}
	return o.writesValue(other.Output)
}
