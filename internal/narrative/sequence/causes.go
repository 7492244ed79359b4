package sequence

import (
	"maps"
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// This file completes a selection so that every visible change has a visible cause. If a drawn
// event depends on a few omitted calls, we draw those too. If it depends on many, we insert a gap,
// which shows the logs again. Changes on which no drawn event depends only need a mark.

// completeCauses adds messages and gaps until the episode contains no surprise.
func (e *Episode) completeCauses() {
	if e.story != nil || e.outline != nil {
		return
	}
	// Under load, each added message can depend on others, so the additions need a limit.
	budget := [...]int{Everything: 12, WithoutWrite: 12, Condensed: 8, Minimal: 4}[e.detail]
	// A failure that is short of space needs its slides for the events in its report.
	isCrowded := e.Violation != nil && e.detail == Minimal
	if e.Truncated || isCrowded {
		budget = 0
	}
	tried := make(map[causal.Index]bool)
	// A failure's changes of leader have a separate limit, so that they appear at every level of detail.
	depositionBudget := 4
	if e.Violation == nil {
		depositionBudget = 0
	}
	drawWithin := func(budget *int, calls ...causal.Index) bool {
		const maxCalls = 2
		isExcluded := func(call causal.Index) bool { return tried[call] || e.isFolded(call) }
		if len(calls) == 0 || len(calls) > min(maxCalls, *budget) || slices.ContainsFunc(calls, isExcluded) {
			return false
		}
		*budget -= len(calls)
		start, end := e.start, e.end
		for _, call := range calls {
			tried[call] = true
			e.chooseCause(call)
		}
		e.start = start
		if e.Violation != nil {
			e.end = end
		}
		return true
	}
	draw := func(calls []causal.Index) bool { return drawWithin(&budget, calls...) }
	drawDeposition := func(call causal.Index) bool { return drawWithin(&depositionBudget, call) }
	e.arrives = nil
	for {
		e.completeRounds()
		e.sortedSteps = nil
		a := e.build(Page{}).newAudit()
		if slices.ContainsFunc(a.omittedDepositions(), drawDeposition) {
			continue
		}
		if s := a.surprise; s != nil {
			if draw(s.causes) || e.addGap(a.builder.panel, s) {
				continue
			}
		}
		if e.chooseDeposingTerms(a.arrivals) {
			continue
		}
		if !slices.ContainsFunc(a.looseEnds(), draw) {
			e.freeze(a)
			return
		}
	}
}

// omittedDepositions returns the calls in which a visible leader steps down without a visible cause,
// latest first.
func (a *audit) omittedDepositions() (calls []causal.Index) {
	b := a.builder
	leads := make(map[node.ID]bool)
	for _, lane := range b.panel.Lanes {
		leads[lane.Machine] = lane.Initial.Role == node.LeaderRole
	}
	for _, point := range b.panel.Points {
		led := leads[point.Machine]
		leads[point.Machine] = point.After.Role == node.LeaderRole
		if !led || leads[point.Machine] || point.Mark != NoMark {
			continue
		}
		// A break shows only the last of a server's changes.
		call := b.LastCallBefore(point.Machine, (point.position + 1).nextCall())
		for call != causal.None && !b.Calls[call].Leads {
			call = b.Calls[call].Before
		}
		if call != causal.None && !b.LeadsAfter(call) && a.arrivals[call] == nil && positionOf(call) >= b.start {
			calls = append(calls, call)
		}
	}
	slices.Reverse(calls)
	return calls
}

// chooseDeposingTerms adds the messages that spread each term that deposes a leader in one of the drawn
// deliveries, back to the timeout that began the term. It reports whether it added any.
//
// The election for that term may have failed, so that no level of detail would otherwise select it.
func (e *Episode) chooseDeposingTerms(arrivals map[causal.Index]*message) (added bool) {
	for _, call := range slices.Sorted(maps.Keys(arrivals)) {
		if !e.Calls[call].Leads || e.LeadsAfter(call) {
			continue
		}
		carriers, began := e.spreadOfTerm(arrivals[call])
		for _, m := range carriers {
			if positionOf(m.Cause) < e.start || arrivals[m.Received] == m || e.chosen[m] >= causing {
				continue
			}
			if e.Campaigns(m) {
				e.chooseRound(m, causing)
			} else {
				e.choose(m, causing)
			}
			added = true
		}
		if began != causal.None && positionOf(began) >= e.start && e.marks[began] == NoMark {
			e.mark(began, Timeout)
			added = true
		}
	}
	return added
}

// spreadOfTerm returns the messages that carried a term to the sender of m, latest first, if that term is
// new to the receiver. It also returns the timeout that began the term, or None.
func (r *run) spreadOfTerm(m *message) (carriers []*message, began causal.Index) {
	term := r.StatusAfter(m.Cause).Term
	if term <= r.StatusBefore(m.Received).Term {
		return nil, causal.None
	}
	for r.StatusAfter(m.Cause).Term == term {
		origin := r.Origin(r.entersTerm(m.Cause))
		if r.Calls[origin].Event == sim.Expired {
			return carriers, origin
		}
		m = r.Deliveries[origin]
		if m == nil || !m.BetweenServers() || m.From == m.To {
			break
		}
		carriers = append(carriers, m)
	}
	return carriers, causal.None
}

// entersTerm returns the call in which a server moved to the term that it has after the given call.
func (r *run) entersTerm(call causal.Index) causal.Index {
	for r.Calls[call].Event != sim.Started && r.StatusBefore(call).Term == r.StatusAfter(call).Term {
		call = r.Calls[call].Before
	}
	return call
}

// freeze removes the optional events that the entire episode does not draw, so that no page does.
func (e *Episode) freeze(a *audit) {
	e.arrives = a.arrivals
	e.sortedSteps = slices.DeleteFunc(e.steps(), func(s step) bool {
		if s.received != nil {
			return a.arrivals[s.received.Received] == nil
		}
		return s.sent != nil && a.builder.arrows[s.sent] == nil
	})
}

// looseEnds returns groups of omitted calls that are worth drawing although nothing depends on them.
func (a *audit) looseEnds() (groups [][]causal.Index) {
	for _, point := range a.unexplainedRoles() {
		if point.Call == causal.None || point.After.Role != node.FollowerRole {
			continue
		}
		if a.builder.detail < Condensed || a.builder.Calls[point.Call].Leads {
			groups = append(groups, []causal.Index{point.Call})
		}
	}
	// Next to a single operation, the rounds of other clients would look like additional phases.
	hasManyRounds := a.builder.isScript() || a.builder.Failover > 0
	if indexes := a.builder.panel.After.Indexes; len(indexes) > 0 && a.builder.detail < Condensed && hasManyRounds {
		for _, id := range slices.Sorted(maps.Keys(a.servers)) {
			groups = append(groups, a.unexplained(id, indexes[len(indexes)-1]))
		}
	}
	return groups
}

// addGap adds a gap between a surprise and its causes, preferably at a break or between two rounds.
// It reports whether the gap is new.
func (e *Episode) addGap(p *Panel, s *surprise) bool {
	gap := s.position
	for i, c := range p.Columns {
		isBetween := positionOf(slices.Max(s.causes)) < c.position && c.position <= s.position
		if !isBetween || c.Kind == WaitColumn || slices.Contains(e.gaps, c.position) {
			continue
		}
		gap = c.position
		if i > 0 && p.Columns[i-1].Kind == WaitColumn {
			break
		}
	}
	if slices.Contains(e.gaps, gap) {
		return false
	}
	e.gaps = append(e.gaps, gap)
	return true
}

// chooseCause adds the event that made a server change its state in a call.
func (e *Episode) chooseCause(call causal.Index) {
	m, changed := e.Trigger(call), e.ChangedIndexes(call)
	switch {
	case e.Elects(call):
		if first := e.CandidacyStart(call); positionOf(first) >= e.start {
			e.chooseVictory(first, call)
		}
	case e.commits(call):
		index := e.StatusAfter(call).Committed
		if since := e.storedSince(call, index); positionOf(since) >= e.start && since < call && e.marks[call] != Commit {
			e.chooseCommit(since, call, index)
		}
	case e.stepsDown(call):
		e.mark(call, Timeout)
	case len(changed) > 0 && e.proposes(call, changed[0]):
		for _, index := range changed {
			e.choose(e.requestFor(call, index), causing)
		}
	case m != nil:
		for _, index := range changed {
			e.choose(e.bufferedCarrier(call, index), causing)
		}
		e.choose(m, causing)
		e.choose(e.ResponseTo(m), optional)
		if request := e.responses[m]; request != nil {
			e.choose(request, causing)
			m = request
		}
		if origin := e.Origin(m.Cause); e.Campaigns(m) && e.Calls[origin].Event == sim.Expired {
			e.mark(origin, Timeout)
		}
	}
}

// bufferedCarrier returns the message with the entry that a call stored at index, if that message had
// arrived out of order in an earlier call. Otherwise, it returns nil.
func (r *run) bufferedCarrier(call causal.Index, index uint64) *message {
	m := r.Deliveries[call]
	if m == nil || r.Label(m).Last == 0 || index <= r.Label(m).Last || index > r.StatusAfter(call).Last {
		return nil
	}
	for n := 0; call != causal.None && n < causal.MaxLookBack; n++ {
		if early := r.Deliveries[call]; early != nil && early.Name == m.Name && r.Covers(early, index) {
			return early
		}
		call = r.Calls[call].Before
	}
	return nil
}

// commits reports whether a leader commits one of its own entries in a call.
func (r *run) commits(call causal.Index) bool {
	index := r.StatusAfter(call).Committed
	return index > r.StatusBefore(call).Committed && r.proposes(call, index) && !r.Elects(call)
}

// stepsDown reports whether a timeout ends a server's leadership in a call.
func (r *run) stepsDown(call causal.Index) bool {
	c := r.Calls[call]
	return c.Event == sim.Expired && c.Delayed && c.Leads && r.StatusAfter(call).Role == node.FollowerRole
}

// cut contains, for each server, the call before which its log is sampled.
type cut = map[node.ID]causal.Index

// cutAt returns the cut for the logs that are shown at p. The logs include the omitted messages that
// were in flight at the start of the episode, or at the latest gap.
func (e *Episode) cutAt(p position) cut {
	since := e.start
	for _, gap := range e.gaps {
		if gap <= p {
			since = max(since, gap)
		}
	}
	c := make(cut)
	for _, id := range e.serverLanes() {
		c[id] = max(p.nextCall(), e.settled(id, since))
	}
	return c
}

// settled returns the call by which a server has received the messages that were in flight at p. It
// stops at the server's first drawn event, and at any change that has a later cause.
func (e *Episode) settled(id node.ID, p position) causal.Index {
	end := e.end
	for _, s := range e.steps() {
		if s.position >= p && e.involvesStep(id, s) {
			end = s.position
			break
		}
	}
	next, calls := p.nextCall(), e.Machine(id).Calls
	// While the episode's first request is in flight, nothing that is drawn has reached the servers.
	if steps := e.steps(); p == e.start && len(steps) > 1 && steps[0].sent != nil && steps[0].sent == steps[1].received {
		if !causal.IsServer(steps[0].sent.From) {
			p = steps[1].position
		}
	}
	first, _ := slices.BinarySearch(calls, next)
	for _, call := range calls[first:] {
		if positionOf(call) >= end {
			break
		}
		if len(e.ChangedIndexes(call)) == 0 && e.StatusAfter(call).Committed == e.StatusBefore(call).Committed {
			continue
		}
		cause := e.Origin(call)
		if m := e.Trigger(call); m != nil {
			if e.isHeldAt(m, p) {
				break
			}
			cause = m.Cause
		}
		if positionAfter(cause) >= p {
			break
		}
		next = call + 1
	}
	return next
}

// isHeldAt reports whether a clogged link holds m at p. Such a message is not about to arrive.
func (r *run) isHeldAt(m *message, p position) bool {
	link := causal.Link{From: m.From, To: m.To}
	return slices.Contains(r.cutBefore(positionAfter(m.Cause)), link) && slices.Contains(r.cutBefore(p), link)
}

func (r *run) involvesStep(id node.ID, s step) bool {
	switch {
	case s.sent != nil:
		return s.sent.From == id
	case s.received != nil:
		return s.received.To == id
	case s.call != nil:
		return r.MachineOf(*s.call) == id
	}
	return s.incident != nil && s.incident.Machine == id
}
