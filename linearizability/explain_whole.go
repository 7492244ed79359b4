package linearizability

import (
	"cmp"
	"slices"
)

// These limits bound the cost of verifying that an explanation derived from a small counterexample
// also holds for the whole history.
const (
	maxWhole    = 100_000 // maximum number of operations in the history
	maxReplayed = 5_000   // maximum number of operations to replay or search, since each step may copy the state
)

// inWhole revises e, which was derived from the reduced counterexample, so that it holds for the
// whole history. This is necessary because a write omitted from the counterexample may have
// overwritten the expected value, or written a value that appears unwritten. If no alternative
// response can be confirmed against the whole history, inWhole returns the original explanation
// with OfCore set.
func (r *Report) inWhole(e Explanation) Explanation {
	if int(r.whole.len()) == len(r.Core) && !r.Renumbered {
		return e
	}
	e.OfCore = true
	if e.Unseen {
		e.Unseen, e.unwritten = r.whole.isUnwritten(&e.Wrong)
	}
	if e.unwritten {
		e.Failed = r.whole.failedSource(&e.Wrong)
	}
	if r.whole.len() > maxWhole {
		return e
	}
	h := r.whole.history()
	h = h.without(func(i int) bool { return h[i].Outcome == OutcomeFailed })
	wrong := h.original(&e.Wrong)
	if wrong < 0 {
		return e
	}
	if !r.Sequential {
		h = h.until(r.Core[r.responsesLatestFirst()[0]].Return)
		wrong = h.original(&e.Wrong)
	}
	whole := Explanation{Wrong: h[wrong], Unseen: e.Unseen, Failed: e.Failed, unwritten: e.unwritten, report: r}
	if !e.unwritten && !e.Unseen {
		whole.Failed = r.failedCause(h, &h[wrong])
	}
	whole.Instead, whole.incomplete = r.validResponses(h, wrong)
	if len(whole.Instead) == 0 {
		return e
	}
	if slices.Equal(whole.Instead, e.Instead) {
		for _, op := range e.Because {
			if i := h.original(&op); i >= 0 {
				whole.Because = append(whole.Because, h[i])
			}
		}
		return whole
	}
	for _, op := range h { // cite the last earlier operation that produced a value the client should have seen
		if op.Outcome == OutcomeOK && op.Return < whole.Wrong.Call && !r.Sequential && whole.comesFrom(op) &&
			(whole.Because == nil || op.Return > whole.Because[0].Return) {
			whole.Because = []Operation{op}
		}
	}
	return whole
}

// comesFrom reports whether op produced one of the responses that e lists as correct, either by
// writing that value or by contributing to a count.
func (e *Explanation) comesFrom(op Operation) bool {
	_, polls := e.Wrong.Input.(Poll)
	switch op.Input.(type) {
	case Add, Send:
		if !polls {
			return true
		}
	}
	value, gives := written(op)
	if !gives {
		value, gives = text(op.Input)
	}
	return gives && slices.Contains(e.Instead, formatValue(value))
}

// isUnwritten examines the writes of the value that read returned. The always result is true if no
// operation on the key writes that value. The until result is true if such writes exist, but all
// were rejected or were called after read returned.
func (p objectHistory) isUnwritten(read *Operation) (always, until bool) {
	always = true
	for i := range p.len() {
		if op := p.at(i); op.Key == read.Key && op.writesValue(read.Output) {
			always = false
			if !op.isRejected() && op.Call <= read.Return {
				return false, false
			}
		}
	}
	return always, !always
}

// original returns the index in h of op, an operation from a counterexample whose offsets or counts
// may have been renumbered. It returns -1 if there is no match.
func (h History) original(op *Operation) int {
	_, polls := op.Input.(Poll)
	return slices.IndexFunc(h, func(o Operation) bool {
		sameCall := o.Client == op.Client && o.Call == op.Call && o.Key == op.Key
		if !sameCall || o.Outcome != op.Outcome {
			return false
		}
		if polls { // the input is an offset, which may have been renumbered
			return o.Output == op.Output
		}
		return o.Input == op.Input
	})
}

// validResponses returns the responses to h[wrong] that would make h valid, and reports whether the
// list may be incomplete.
func (r *Report) validResponses(h History, wrong int) (answers []string, incomplete bool) {
	clock := startBudget(explainingTime)
	op := h[wrong]
	defer func() { h[wrong] = op }()
	candidates, incomplete := r.candidatesIn(h, wrong)
	for _, answer := range candidates {
		h[wrong].Output = answer
		if !r.isPossible(h[wrong]) || answer == op.Output {
			continue
		}
		switch r.verdictOn(h, startBudget(clock.share(len(candidates)/4+1))) {
		case VerdictOK:
			answers = append(answers, formatValue(answer))
		case VerdictUnknown:
			incomplete = true
		}
		if clock.spent() {
			return answers, true
		}
	}
	return answers, incomplete
}

// candidatesIn returns responses to try in place of the incorrect response to h[wrong], and reports
// whether it omitted any. They are the candidates from the counterexample, the most recently
// written values, and the model's responses in the last few states when operations are applied in
// return order.
func (r *Report) candidatesIn(h History, wrong int) (all []any, incomplete bool) {
	all = r.candidates()
	add := func(answer any) {
		if known := slices.Contains(all, answer); !known && len(all) < 2*maxCandidates {
			all = append(all, answer)
		} else if !known {
			incomplete = true
		}
	}
	others := h.without(func(i int) bool { return i == wrong || r.model.objectOf(&h[i]) != r.model.objectOf(&h[wrong]) })
	slices.SortStableFunc(others, func(a, b Operation) int {
		return cmp.Compare(times{a.Call, a.Return, a.Outcome}.end(), times{b.Call, b.Return, b.Outcome}.end())
	})
	_, counts := r.model.initial.(int64)
	_, isText := h[wrong].Output.(string)
	if len(others) <= maxReplayed || counts {
		state := r.model.initial
		for _, op := range others {
			next, _ := r.model.apply(state, op.Input)
			if next != state && (op.Outcome != OutcomeOK || op.Return >= h[wrong].Call) {
				_, answer := r.model.apply(state, h[wrong].Input)
				add(answer)
				// another order of the concurrent operations may give another response
				incomplete = incomplete || !r.model.registers
			}
			state = next
		}
		_, answer := r.model.apply(state, h[wrong].Input)
		add(answer)
	}
	if _, isBool := h[wrong].Output.(bool); isBool {
		return []any{false, true}, false
	}
	for _, op := range slices.Backward(others) {
		if value, writes := written(op); writes {
			add(value)
		} else if value, has := text(op.Input); has && (isText || h[wrong].Output == nil) {
			add(value)
		}
	}
	return all, incomplete
}

// verdictOn checks h and returns only the verdict, without computing a counterexample or an
// explanation.
func (r *Report) verdictOn(h History, clock budget) Verdict {
	m := r.model
	if r.Sequential {
		verdict, _ := m.searchSequential(h.without(func(i int) bool { return h[i].Outcome == OutcomeUnknown && h[i].isReadOnly() }), clock)
		return verdict
	}
	for _, p := range m.parts(h) {
		found, err := m.runMonitor(p)
		if err != nil {
			return VerdictUnknown
		}
		if found.verdict == VerdictUnknown {
			if rest := m.normalize(p.history()); m.isSwept(rest, clock.half()) {
				continue
			} else if len(rest) <= maxReplayed {
				found.verdict = m.decide(rest, clock.share(1))
			}
		}
		if found.verdict != VerdictOK {
			return found.verdict
		}
	}
	return VerdictOK
}
