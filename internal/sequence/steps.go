package sequence

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"quorumlab/internal/worlds/causal"
	"quorumlab/node"
)

// step is one selected event. Exactly one of its last five fields is set.
type step struct {
	position position
	at       time.Duration

	sent     *message
	received *message
	call     *causal.Index // a call with a mark or a change of role
	incident *causal.Incident
	skip     *skip
}

// order sorts the steps at one position: a delivery precedes the mark that it causes, and messages
// keep the order in which they were sent.
func (s step) order() uint64 {
	switch {
	case s.sent != nil:
		return s.sent.id
	case s.call != nil:
		return 1
	}
	return 0
}

// steps returns the selected events in the order in which they happened.
func (e *Episode) steps() []step {
	var steps []step
	atCall := func(call causal.Index, s step) {
		s.position, s.at = positionOf(call), e.Calls[call].At
		steps = append(steps, s)
	}
	for m, p := range e.chosen {
		if p < quorum && e.isSkipped(positionAfter(m.Cause)) && (p == optional || e.responses[m] == nil) {
			continue
		}
		if e.isDuplicate(m) {
			atCall(m.received, step{received: m})
			continue
		}
		steps = append(steps, step{position: positionAfter(m.Cause), at: e.Calls[m.Cause].At, sent: m})
		if m.delivered() {
			atCall(m.received, step{received: m})
		}
	}
	for call := e.start.nextCall(); call <= e.lastCall() && positionOf(call) <= e.end; call++ {
		if _, marked := e.marks[call]; marked || e.StatusBefore(call).Role != e.StatusAfter(call).Role {
			atCall(call, step{call: &call})
		}
	}
	for i := range e.skips {
		s := &e.skips[i]
		steps = append(steps, step{position: s.start, at: e.Calls[s.start.nextCall()-1].At, skip: s})
	}
	for i := range e.Incidents {
		incident := &e.Incidents[i]
		p := positionBefore(incident.Next)
		if e.start <= p && p <= e.end && (incident.Kind != causal.FaultBegan || slices.Contains(e.faults, i)) {
			steps = append(steps, step{position: p, at: incident.At, incident: incident})
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int {
		return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.order(), b.order()))
	})
	return slices.DeleteFunc(steps, func(s step) bool { return s.position < e.start })
}

func (e *Episode) isSkipped(p position) bool {
	return slices.ContainsFunc(e.skips, func(s skip) bool { return s.start <= p && p < s.end })
}

// isDuplicate reports whether m is a second delivery of a message.
func (r *run) isDuplicate(m *message) bool { return !slices.Contains(r.sentIn(m.Cause, m.Cause), m) }

// longWait returns the idle time above which the time axis gets a break.
func (e *Episode) longWait() time.Duration {
	var latencies []time.Duration
	for m := range e.chosen {
		if m.delivered() {
			latencies = append(latencies, e.Calls[m.received].Ready-m.Sent)
		}
	}
	if len(latencies) == 0 {
		return 10 * time.Millisecond
	}
	slices.Sort(latencies)
	return max(min(6*latencies[len(latencies)/2], 100*time.Millisecond), 5*time.Millisecond, e.minWait())
}

func (r *run) serverIDs() iter.Seq[node.ID] {
	return func(yield func(node.ID) bool) {
		for id := node.ID(1); int(id) <= len(r.History.Servers); id++ {
			if !yield(id) {
				return
			}
		}
	}
}
