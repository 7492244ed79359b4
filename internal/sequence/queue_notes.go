package sequence

import (
	"slices"

	"quorumlab/internal/history/effects"
	"quorumlab/internal/worlds/causal"
	"quorumlab/sim"
)

// A note is an event in the life of a message that has a symbol and a column, but no arrow.

// note adds a note to a call, unless the call lies among the collapsed deliveries.
func (e *Episode) note(call causal.Index, mark Mark, lines ...Line) {
	if call == causal.None || e.isSkipped(positionOf(call)) {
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

// noteExpiry marks the expired lease that precedes a redelivery. The queue's clock advances only
// with its commands, so the lease expires with the command that redelivers the message.
func (e *Episode) noteExpiry(s *stage) {
	if !followsExpiry(s, e.story.life) {
		return
	}
	call := s.first().Cause
	if e.marks[call] == Commit {
		call = e.storedSince(call, e.StatusAfter(call).Committed)
	}
	e.note(call, Expiry, Line{Bold: "Lease"}, Line{Bold: "expired"})
}

// noteRemoval marks the call in which a queue discarded or dead-lettered the message.
func (e *Episode) noteRemoval() {
	at := e.story.Removed
	if at == 0 {
		return
	}
	lines := []Line{{Bold: "Removed"}, {Plain: "by the queue"}}
	if i := slices.IndexFunc(e.story.life, func(s *stage) bool { return s.death != nil }); i >= 0 {
		lines = []Line{{Bold: "Dead letter"}, {Plain: e.story.life[i].death.Reason.String()}}
	}
	for call := e.FirstCallAt(at); call < e.FirstCallAt(at+1); call++ {
		if e.StatusAfter(call).Committed > e.StatusBefore(call).Committed {
			e.note(call, Removal, lines...)
			return
		}
	}
}

// noteActions marks the side effects and database writes of the handlers.
func (e *Episode) noteActions() {
	life := e.story.Life
	performed := make(map[string]int)
	for _, action := range life.Actions {
		if action.Kind == effects.Performed {
			performed[action.Name]++
		}
		call, name := e.callOf(action), shorten(action.Name)
		switch {
		case !e.story.consumers[causal.ClientID(action.Client)] || e.isAfterLastStage(call):
		case action.Kind == effects.Performed && performed[action.Name] > life.Due(action.Name):
			e.note(call, DuplicateEffect, Line{Bold: "Duplicate", Rejection: true}, Line{Plain: name})
		case action.Kind == effects.Performed:
			e.note(call, Effect, Line{Bold: "Effect"}, Line{Plain: name})
		case action.Kind == effects.Skipped:
			e.note(call, SkippedEffect, Line{Bold: "Skip"}, Line{Plain: name})
		case action.Kind == effects.Wrote:
			e.note(call, DatabaseWrite, Line{Bold: "Write"}, Line{Plain: name})
		}
	}
}

// isAfterLastStage reports whether a call follows a delivery that is omitted because it happened
// after the violation.
func (e *Episode) isAfterLastStage(call causal.Index) bool {
	return e.Violation != nil && slices.ContainsFunc(e.story.life, func(s *stage) bool {
		first := s.first()
		return s.isDelivery() && first.Sent > e.Violation.At && e.chosen[first] == 0 && first.Cause < call
	})
}

// callOf returns the call in which a handler performed an action. Handlers run only from timers.
func (r *run) callOf(action effects.Action) causal.Index {
	id, end := causal.ClientID(action.Client), r.FirstCallAt(action.At+1)
	for call := r.FirstCallAt(action.At); call < end; call++ {
		if r.machineOf(call) == id && r.Calls[call].Event == sim.Expired {
			return call
		}
	}
	return r.LastCallBefore(id, end)
}
