package linearizability

import (
	"cmp"
	"slices"
)

// maxFailures limits how many failed operations are tried as the cause of a wrong answer.
const maxFailures = 5

// failedSource returns the last operation that wrote the answer of a read before its
// return, if all such operations failed. Otherwise the outcome of the result is 0.
func (p part) failedSource(read *Operation) (source Operation) {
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

// isRejected reports whether the client was told that an operation had no effect.
func (o *Operation) isRejected() bool {
	_, swaps := o.Input.(CompareAndSwap)
	return o.Outcome == OutcomeFailed || swaps && o.Output == false
}

// failedCause returns a failed operation that would make a wrong answer right by taking
// effect. If it finds none, the outcome of the result is 0. The history has no failed
// operations, and ends with the wrong answer.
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

// mayCause reports whether the answer of another operation may come from this one.
func (o *Operation) mayCause(other *Operation) bool {
	switch o.Input.(type) {
	case Add, Send:
		return true
	}
	if swap, swaps := other.Input.(CompareAndSwap); swaps {
		return other.Output == true && o.writesValue(swap.Old)
	}
	if value, has := text(other.Input); has && o.writesValue(value) { // such as an element of a set
		return true
	}
	return o.writesValue(other.Output)
}
