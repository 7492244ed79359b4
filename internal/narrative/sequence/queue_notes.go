package sequence

import (
	"slices"
	"time"

	"quorumlab/internal/checkers/effects"
	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/lifecycle"
	"quorumlab/mq"
	"quorumlab/sim"
)

// A note is an event in the life of a message that has a symbol and a column, but no arrow.

// note adds a note to a call, unless the call belongs to an omitted delivery.
func (e *Episode) note(call causal.Index, mark Mark, lines ...Line) {
	if call == causal.None || call > e.story.cutOff || e.isOmitted(positionOf(call)) {
		return
	}
	// A commit keeps its symbol, and so does the most important action of a handler.
	if old := e.marks[call]; old == Commit || old > mark {
		mark = old
	}
	e.mark(call, mark)
	for _, line := range lines {
		if !slices.Contains(e.story.notes[call], line) {
			e.story.notes[call] = append(e.story.notes[call], line)
		}
	}
}

// noteExpiry marks the expired lease that precedes a redelivery.
func (e *Episode) noteExpiry(s *stage) {
	if !lifecycle.FollowsExpiry(s, e.story.life) {
		return
	}
	call := s.First().Cause
	if e.marks[call] == Commit {
		call = e.storedSince(call, e.StatusAfter(call).Committed)
	}
	lines := []Line{{Bold: "Lease"}, {Bold: "expired"}}
	if deadline, known := e.deadlineBefore(s); !known {
		// The note is drawn at the redelivery, which may be long after the deadline.
		lines = append(lines, Line{Plain: "earlier"})
	} else {
		earlier := e.FirstCallAt(deadline)
		for earlier < call && (e.MachineOf(earlier) != e.MachineOf(call) || e.marks[earlier] != NoMark) {
			earlier++
		}
		if earlier < call {
			call = earlier
			e.story.deadlines[call] = deadline
		}
	}
	e.note(call, Expiry, lines...)
}

// noteLastExpiries marks the expired leases that no redelivery follows, because they explain a dead
// letter or a rejected acknowledgement.
func (e *Episode) noteLastExpiries(stages []*stage) {
	for _, s := range stages {
		next := mq.Lease{Message: s.Lease.Message, Attempt: s.Lease.Attempt + 1}
		isRedelivered := slices.ContainsFunc(stages, func(other *stage) bool { return other.Queue == s.Queue && other.Lease == next })
		call := e.QueueChanges.ExpiryOf(s, e.lives.Stages[s.Body])
		isRelevant := e.spansCall(call) || call == e.removalCall()
		if !isRedelivered && isRelevant {
			e.note(call, Expiry, Line{Bold: "Lease"}, Line{Bold: "expired"})
		}
	}
}

// deadlineBefore returns the time at which the lease before a redelivery expired. Leases follow the
// queue's clock, so the time is unknown if that clock did not keep pace with the simulator's, as
// after a leader change or a clock fault. It is also unknown for a lease that was extended.
func (e *Episode) deadlineBefore(redelivery *stage) (deadline time.Duration, known bool) {
	for _, s := range e.story.life {
		if s.Queue != redelivery.Queue || s.Lease != (mq.Lease{Message: redelivery.Lease.Message, Attempt: redelivery.Lease.Attempt - 1}) {
			continue
		}
		switch s.Kind {
		case lifecycle.Extending:
			return 0, false
		case lifecycle.Delivering:
			before, after := s.First(), redelivery.First()
			drift := after.Sent - before.Sent - (redelivery.Leased - s.Leased)
			deadline, known = before.Sent+s.Duration, before.From == after.From && drift.Abs() < s.Duration/20
		}
	}
	return deadline, known
}

// noteRemoval marks the call in which a queue discarded or dead-lettered the message.
func (e *Episode) noteRemoval() {
	lines := []Line{{Bold: "Removed"}, {Plain: "by the queue"}}
	if i := slices.IndexFunc(e.story.life, func(s *stage) bool { return s.Death != nil }); i >= 0 {
		lines = []Line{{Bold: "Dead letter"}, {Plain: describeReason(e.story.life[i].Death.Reason)}}
	} else if e.story.Reason != 0 {
		lines[1].Plain = describeReason(e.story.Reason)
	}
	e.note(e.removalCall(), Removal, lines...)
}

// removalCall returns the call in which a queue discarded or dead-lettered the message, or None.
func (e *Episode) removalCall() causal.Index {
	at := e.story.Removed
	for call := e.FirstCallAt(at); at > 0 && call < e.FirstCallAt(at+1); call++ {
		if e.StatusAfter(call).Committed > e.StatusBefore(call).Committed {
			return call
		}
	}
	return causal.None
}

// noteActions marks the side effects and database writes of the handlers, and the faults that
// interrupted them.
func (e *Episode) noteActions(life *effects.Life, isShown func(effects.Action) bool) {
	performed := make(map[string]int)
	for _, action := range life.Actions {
		if action.Kind == effects.Performed {
			performed[action.Name]++
		}
		call, name := e.callOf(action), shorten(action.Name)
		switch {
		case !isShown(action):
		case action.Kind == effects.Performed && performed[action.Name] > life.Due(action.Name):
			e.note(call, DuplicateEffect, Line{Bold: "Duplicate", Rejection: true}, Line{Plain: name})
		case action.Kind == effects.Performed:
			e.note(call, Effect, Line{Bold: "Effect"}, Line{Plain: name})
		case action.Kind == effects.Skipped:
			e.note(call, SkippedEffect, Line{Bold: "Skip"}, Line{Plain: name})
		case action.Kind == effects.Wrote:
			e.note(call, DatabaseWrite, Line{Bold: "Write"}, Line{Plain: name})
		case action.Kind == effects.Delayed:
			e.note(call, NoMark, Line{Bold: "Job delayed", Rejection: true})
		case action.Kind == effects.Killed:
			e.note(call, NoMark, Line{Bold: "Job killed", Rejection: true})
		case action.Kind == effects.CallFailed:
			e.note(call, NoMark, Line{Bold: "Call failed", Rejection: true})
		case action.Kind == effects.Unconfirmed:
			e.note(call, NoMark, Line{Bold: "Confirm lost", Rejection: true})
		case action.Kind == effects.Stopped:
			outage := e.outageAt(action)
			if outage != nil && outage.Next <= e.story.cutOff && !e.isOmitted(positionBefore(outage.Next)) {
				e.chooseIncident(outage)
			}
		}
	}
}

// outageAt returns the crash or pause that coincides with an action, or nil.
func (r *run) outageAt(action effects.Action) *causal.Incident {
	for i, incident := range r.Incidents {
		isOutage := incident.Kind == causal.Crashed || incident.Kind == causal.Paused
		if isOutage && incident.At == action.At && incident.Machine == causal.ClientID(action.Client) {
			return &r.Incidents[i]
		}
	}
	return nil
}

// handlerFaultIn names the first fault in a message's journal, or returns "". The network does not
// reveal such a fault if it affects only one job, or follows the acknowledgement.
func (r *run) handlerFaultIn(life *effects.Life) string {
	for _, action := range life.Actions {
		switch action.Kind {
		case effects.Stopped:
			if outage := r.outageAt(action); outage != nil {
				return "consumer " + outageName(outage)
			}
		case effects.Delayed:
			return "delayed job"
		case effects.Killed:
			return "job failure"
		case effects.CallFailed:
			return "failed call"
		case effects.Unconfirmed:
			return "lost confirmation"
		}
	}
	return ""
}

// callOf returns the call in which a handler performed an action. Handlers run only from timers.
func (r *run) callOf(action effects.Action) causal.Index {
	id, end := causal.ClientID(action.Client), r.FirstCallAt(action.At+1)
	for call := r.FirstCallAt(action.At); call < end; call++ {
		if r.MachineOf(call) == id && r.Calls[call].Event == sim.Expired {
			return call
		}
	}
	return r.LastCallBefore(id, end)
}
