package linearizability

import "math"

// counterMonitor is the monitor of a counter to which only 1 is added. The answer to an
// addition is its position, if it has one. For the algorithm see positions.
//
// In a core, the answers are renumbered. Removing the addition at position k reduces
// all later answers by 1, and the rest of a linearization is still a linearization. A
// core therefore needs only the few additions that matter, and only the first few gaps.
func counterMonitor(p part) finding {
	s, found := collectAdditions(p)
	if s == nil {
		return found
	}
	points, why := s.solve()
	if why != nil && why.missed {
		return s.missed(*why, nil)
	}
	if why != nil {
		return finding{verdict: VerdictViolation, core: s.coreOfCounter(*why), renumbered: true}
	}
	return finding{verdict: VerdictOK, order: s.order(points)}
}

// collectAdditions adds all operations to the positions. It returns a finding instead
// if there is an obvious violation, or if the monitor can't decide.
func collectAdditions(p part) (*positions, finding) {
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
				return nil, finding{verdict: VerdictViolation, core: p.renumber([]placed{{i, 0}, {s.taker[k], 0}}, nil), renumbered: true}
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

// countAdditions returns how many additions may have happened, how many of them
// happened without returning a value, and whether all deltas are 1.
func countAdditions(p part) (additions, ackOnly int64, ones bool) {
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

// neededAdditions returns the minimum number of additions that the answers require. It
// is negative if an answer is impossible, or too high for this monitor.
func neededAdditions(p part, additions int64) (needed int64, wrong finding) {
	highest := none // the operation with the highest count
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

// coreOfExcess returns the core for an answer that counts more additions than were
// called. It omits all other additions whose position is known.
func coreOfExcess(p part, highest int32, needed int64) History {
	known := make(map[int64]bool)
	var unknown []int32 // includes additions that were only acknowledged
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
		gaps-- // its own position, or that of its duplicate
		if known[needed-1] {
			gaps++
		}
	}
	return p.renumber([]placed{{highest, gaps}}, unknown)
}

// coreOfCounter returns the core of a clash. See counterMonitor for the renumbered
// answers.
func (p *positions) coreOfCounter(why conflict) History {
	_, earlyAdds := p.at(why.early).Input.(Add)
	if why.short {
		// Only the gaps up to low remain, and there are more of them than operations
		// that had been called.
		gaps := p.gapsUpTo(why.low)
		return p.renumber([]placed{{why.early, gaps}}, p.calledBy(why.early))
	}
	_, lateAdds := p.at(why.late).Input.(Add)
	switch {
	case lateAdds:
		// late is the first addition, so the operation that counts it is later.
		return p.renumber([]placed{{why.late, 0}, {why.early, 1}}, nil)
	case earlyAdds:
		return p.renumber([]placed{{why.late, 0}, {why.early, 0}}, nil)
	}
	// Two reads, of which the later one is lower. There must be an addition between
	// them.
	reads := []placed{{why.late, 0}, {why.early, 1}}
	for k := why.low; k <= why.high; k++ {
		if i := p.taker[k]; i != none {
			return p.renumber(append(reads, placed{i, 0}), nil)
		}
	}
	return p.renumber(reads, p.calledBy(why.early))
}

// missed returns the finding for a clash in which too many operations had been
// acknowledged. If there are more of them than gaps before low, they form a core
// together with the late operation and the evidence that it happened. Otherwise other
// operations were needed to fill some gaps, and the core is the whole history.
func (p *positions) missed(why conflict, shown []int32) finding {
	gaps := p.gapsUpTo(why.low-1) + max(int64(why.low)-int64(len(p.upper)), 0)
	var early []int32
	for _, i := range p.waiting {
		if p.when(i).end() < p.when(why.late).Call && int64(len(early)) <= gaps {
			early = append(early, i)
		}
	}
	if int64(len(early)) > gaps {
		moved := []placed{{why.late, gaps}}
		for _, i := range shown {
			moved = append(moved, placed{i, gaps})
		}
		return finding{verdict: VerdictViolation, core: p.renumber(moved, early), renumbered: true}
	}
	all := make([]int32, p.len())
	for i := range all {
		all[i] = int32(i)
	}
	return finding{verdict: VerdictViolation, core: p.pick(all)}
}
