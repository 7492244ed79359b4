package linearizability

import "math"

// counterMonitor checks a counter history in which every addition is 1. The response to an
// addition, if it includes a value, is the position of that addition in the linearization. See
// positions for the algorithm.
//
// Responses in a counterexample are renumbered: removing the addition at position k and
// decrementing all later responses preserves linearizability. A counterexample therefore needs only
// the few relevant additions, and the first few positions that no response accounts for.
func counterMonitor(p objectHistory) finding {
	s, found := collectAdditions(p)
	if s == nil {
		return found
	}
	points, why := s.solve()
	if why != nil && why.kind == tooManyUpdates {
		return s.missed(*why, nil)
	}
	if why != nil {
		return finding{verdict: VerdictViolation, core: s.coreOfCounter(*why), renumbered: true}
	}
	return finding{verdict: VerdictOK, order: s.order(points)}
}

// collectAdditions converts a counter history to timing constraints on the first increment, the
// second, and so on. If it detects an obvious violation, or cannot handle the history, it returns
// nil and the corresponding finding.
func collectAdditions(p objectHistory) (*positions, finding) {
	additions, ackOnly, ones := countAdditions(p)
	if !ones {
		return nil, finding{}
	}
	needed, wrong := neededAdditions(p, additions)
	if needed < 0 {
		return nil, wrong
	}
	s := newPositions(p, needed, ackOnly)
	s.observers = make([]observer, 0, int64(p.len())-additions)
	for i := range p.len() {
		op := p.at(i)
		_, isAdd := op.Input.(Add)
		switch {
		case op.Outcome == OutcomeFailed:
		case op.Outcome == OutcomeUnknown || op.Output == nil:
			if isAdd {
				s.waiting = append(s.waiting, i)
			}
		case isAdd:
			k := op.Output.(int64)
			if s.taker[k] != none {
				return nil, finding{verdict: VerdictViolation, core: p.renumber([]opPosition{{i, 0}, {s.taker[k], 0}}, nil), renumbered: true}
			}
			s.take(k, i)
		default:
			v := op.Output.(int64)
			if v > 0 {
				s.notAfter(v-1, i)
			}
			s.notBefore(v, i)
			s.observers = append(s.observers, observer{i, int32(v - 1), 2 * v})
		}
	}
	return s, finding{}
}

// countAdditions returns the number of additions that may have taken effect, the number that were
// acknowledged without a value, and whether every delta is 1.
func countAdditions(p objectHistory) (additions, ackOnly int64, ones bool) {
	for i := range p.len() {
		op := p.at(i)
		add, isAdd := op.Input.(Add)
		if !isAdd || op.Outcome == OutcomeFailed {
			continue
		}
		additions++
		if op.Outcome == OutcomeOK && op.Output == nil {
			ackOnly++
		}
		if add.Delta != 1 {
			return 0, 0, false
		}
	}
	return additions, ackOnly, true
}

// neededAdditions returns the minimum number of increments needed to explain the counter values
// that clients saw. If a value is impossible, or so large that it could overflow, it returns -1 and
// the corresponding finding.
func neededAdditions(p objectHistory, additions int64) (needed int64, wrong finding) {
	highest := none // the operation that observed the highest count
	for i := range p.len() {
		op := p.at(i)
		if op.Outcome != OutcomeOK || op.Output == nil {
			continue
		}
		answer, fits := op.Output.(int64)
		switch {
		case !fits || answer < 0:
			return -1, finding{verdict: VerdictViolation, core: p.pick([]int32{i})}
		case answer == math.MaxInt64:
			return -1, finding{} // the next addition would overflow
		}
		if _, isAdd := op.Input.(Add); isAdd {
			answer++
		}
		if answer > needed {
			needed, highest = answer, i
		}
	}
	if needed > additions {
		return -1, finding{verdict: VerdictViolation, core: coreOfExcess(p, highest, needed), renumbered: true}
	}
	return needed, finding{}
}

// coreOfExcess returns a counterexample for a counter value that exceeds the number of increments
// called. It omits all other increments that returned a value, and lowers the offending value to
// match.
func coreOfExcess(p objectHistory, highest int32, needed int64) History {
	known := make(map[int64]bool)
	var unknown []int32 // also includes additions that were acknowledged without a value
	for i := range p.len() {
		op := p.at(i)
		if _, isAdd := op.Input.(Add); !isAdd || op.Outcome == OutcomeFailed || i == highest {
			continue
		}
		if op.Outcome == OutcomeUnknown || op.Output == nil {
			unknown = append(unknown, i)
		} else if op.Output.(int64) < needed {
			known[op.Output.(int64)] = true
		}
	}
	gaps := needed - int64(len(known))
	if _, isAdd := p.at(highest).Input.(Add); isAdd {
		gaps-- // count only the positions that other additions must fill
		if known[needed-1] {
			gaps++
		}
	}
	return p.renumber([]opPosition{{highest, gaps}}, unknown)
}

// coreOfCounter returns a counterexample that demonstrates the given timing conflict in a counter
// history. Its responses are renumbered as if the omitted additions had not happened.
func (p *positions) coreOfCounter(why conflict) History {
	_, earlyAdds := p.at(why.early).Input.(Add)
	if why.kind == tooFewUpdates {
		// Keep only the increments up to position why.low that no response accounts for. There are
		// more of these than there are operations that were called in time to perform them.
		gaps := p.gapsUpTo(why.low)
		return p.renumber([]opPosition{{why.early, gaps}}, p.calledBy(why.early))
	}
	_, lateAdds := p.at(why.late).Input.(Add)
	switch {
	case lateAdds:
		// Renumber the responses so that why.late is the counter's first increment, and why.early
		// observes that increment despite returning before it was called.
		return p.renumber([]opPosition{{why.late, 0}, {why.early, 1}}, nil)
	case earlyAdds:
		return p.renumber([]opPosition{{why.late, 0}, {why.early, 0}}, nil)
	}
	// Both operations are reads, and the later read returned the lower count. The counterexample
	// must also include an addition that explains the higher count.
	reads := []opPosition{{why.late, 0}, {why.early, 1}}
	for k := why.low; k <= why.high; k++ {
		if i := p.taker[k]; i != none {
			return p.renumber(append(reads, opPosition{i, 0}), nil)
		}
	}
	return p.renumber(reads, p.calledBy(why.early))
}

// missed reports a violation in which operation why.late observed a count or log offset that is too
// low, given the number of updates already acknowledged. A small counterexample exists if those
// updates outnumber the lower positions that no response accounts for. It consists of the updates,
// why.late, and the operations in shown, which prove that why.late took effect. Otherwise the
// counterexample is the whole history.
func (p *positions) missed(why conflict, shown []int32) finding {
	gaps := p.gapsUpTo(why.low-1) + max(int64(why.low)-int64(len(p.upper)), 0)
	var early []int32
	for _, i := range p.waiting {
		if p.when(i).end() < p.when(why.late).Call && int64(len(early)) <= gaps {
			early = append(early, i)
		}
	}
	if int64(len(early)) > gaps {
		moved := []opPosition{{why.late, gaps}}
		for _, i := range shown {
			moved = append(moved, opPosition{i, gaps})
		}
		return finding{verdict: VerdictViolation, core: p.renumber(moved, early), renumbered: true}
	}
	all := make([]int32, p.len())
	for i := range all {
		all[i] = int32(i)
	}
	return finding{verdict: VerdictViolation, core: p.pick(all)}
}
