package linearizability

import "slices"

// disagreeingRead returns a read that is concurrent with e.Wrong and returned a different value
// although the register cannot have changed, or nil if there is no such read. Either response would
// be valid alone, so the explanation must mention both reads.
func (r *Report) disagreeingRead(e *Explanation) *Operation {
	if !r.model.registers || r.Sequential || e.Wrong.Input != (Read{}) || e.Unseen || e.unwritten {
		return nil
	}
	for i := range r.Core {
		other := &r.Core[i]
		isRight := other.Input == (Read{}) && other.Outcome == OutcomeOK && slices.Equal(e.Instead, []string{formatValue(other.Output)})
		overlaps := other.Return >= e.Wrong.Call && other.Call <= e.Wrong.Return
		if isRight && overlaps && !r.whole.mayChange(min(other.Call, e.Wrong.Call), max(other.Return, e.Wrong.Return)) {
			return other
		}
	}
	return nil
}

// mayChange reports whether any operation may have modified the register between the times from and
// to.
func (p objectHistory) mayChange(from, to int64) bool {
	for i := range p.len() {
		op := p.at(i)
		if op.Input != (Read{}) && op.Outcome != OutcomeFailed && op.Call <= to && p.when(i).end() >= from {
			return true
		}
	}
	return false
}
