package sequence

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
)

// step is one selected event. Exactly one of its last six fields is set.
type step struct {
	position position
	at       time.Duration

	sent     *message
	received *message
	call     *causal.Index // a call with a mark or a change of condition
	incident *causal.Incident
	notice   *notice
	gap      bool
}

// order sorts the steps at one position: a gap comes first, a delivery precedes its mark, and messages
// keep the order in which they were sent.
func (s step) order() uint64 {
	switch {
	case s.gap:
		return 0
	case s.sent != nil:
		return s.sent.ID
	case s.call != nil:
		return 2
	case s.received != nil:
		return 1
	}
	return 1 + uint64(s.at)
}

// faultOrder keeps simultaneous faults in the order of the script or schedule.
func (s step) faultOrder() int {
	switch {
	case s.incident != nil:
		return s.incident.Order
	case s.notice != nil:
		return s.notice.order
	}
	return 0
}

// steps returns the selected events in the order in which they happened.
func (e *Episode) steps() []step {
	if e.sortedSteps == nil {
		e.sortedSteps = e.sortSteps()
	}
	return e.sortedSteps
}

func (e *Episode) sortSteps() []step {
	var steps []step
	horizon := e.horizon()
	atCall := func(call causal.Index, s step) {
		s.position, s.at = positionOf(call), e.Calls[call].At
		steps = append(steps, s)
	}
	for m := range e.chosen {
		if e.IsDuplicate(m) {
			atCall(m.Received, step{received: m})
			continue
		}
		steps = append(steps, step{position: positionAfter(m.Cause), at: e.Calls[m.Cause].At, sent: m})
		if m.Delivered() {
			atCall(m.Received, step{received: m})
		}
	}
	for call := e.start.nextCall(); call <= e.FinalCall() && positionOf(call) < horizon; call++ {
		if _, marked := e.marks[call]; marked || e.changesCondition(call) {
			atCall(call, step{call: &call})
		}
	}
	for _, gap := range e.gaps {
		if gap > e.start {
			steps = append(steps, step{position: gap, gap: true})
		}
	}
	for i, n := range e.notices {
		steps = append(steps, step{position: n.position, at: n.at, notice: &e.notices[i]})
	}
	for i := range e.Incidents {
		incident := &e.Incidents[i]
		p := positionBefore(incident.Next)
		if e.start <= p && p <= e.end && (incident.Kind != causal.FaultBegan || slices.Contains(e.faults, i)) {
			steps = append(steps, step{position: p, at: incident.At, incident: incident})
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int {
		return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.order(), b.order()), cmp.Compare(a.faultOrder(), b.faultOrder()))
	})
	return slices.DeleteFunc(steps, func(s step) bool {
		if m := cmp.Or(s.sent, s.received); e.limit > e.end && s.position >= e.limit && s.position < horizon {
			return m == nil || !e.IsResponseType(m)
		}
		return s.position < e.start || s.position >= horizon
	})
}

// startTime returns the time of the episode's first event.
func (e *Episode) startTime() time.Duration {
	call := e.start.nextCall()
	if e.start == positionAfter(call-1) || call > e.FinalCall() {
		call--
	}
	if steps := e.steps(); len(steps) > 0 && !steps[0].gap && steps[0].position <= max(e.start, positionOf(call)) {
		return steps[0].at
	}
	return e.Calls[call].At
}

// horizon returns the position up to which the last rounds may complete after the episode's end.
// They stop at a violation, and at any fault or change of role that the diagram would not show.
func (e *Episode) horizon() position {
	if e.Violation != nil {
		return e.end + 1
	}
	horizon := e.end + 1
	for m := range e.chosen {
		horizon = max(horizon, positionAfter(max(m.Cause, m.Received))+1)
	}
	for _, incident := range e.Incidents {
		if p := positionBefore(incident.Next); p > e.end && incident.Kind != causal.FaultBegan {
			horizon = min(horizon, p)
		}
	}
	for call := (e.end + 1).nextCall(); positionOf(call) < horizon && call <= e.FinalCall(); call++ {
		if e.changesCondition(call) && e.chosen[e.Deliveries[call]] == 0 {
			return positionOf(call)
		}
	}
	return horizon
}

// changesCondition reports whether a call changes the way in which its lifeline is drawn.
func (r *run) changesCondition(call causal.Index) bool {
	return r.ChangesRole(call) || r.changesIsolation(call)
}

// longWait returns the idle time above which the time axis gets a break.
func (e *Episode) longWait() time.Duration {
	var latencies []time.Duration
	for m := range e.chosen {
		if m.Delivered() {
			latencies = append(latencies, e.Calls[m.Received].Ready-m.Sent)
		}
	}
	if len(latencies) == 0 {
		return 10 * time.Millisecond
	}
	slices.Sort(latencies)
	return max(min(6*latencies[len(latencies)/2], 100*time.Millisecond), 5*time.Millisecond, e.minWait())
}
