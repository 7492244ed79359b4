package steer

import (
	"fmt"
	"reflect"
	"slices"

	"quorumlab/internal/grading/steps"
	"quorumlab/node"
)

// OldAnswer is the rule that a server breaks if it takes an answer from before its restart for a new one.
const OldAnswer = "An Answer Belongs to One Question"

// noteStaleReply remembers a delivery that may break that rule. Its receiver has asked the sender something before a
// restart, and has asked again since, but the sender didn't know the new question. Only a story needs this.
func (w *world) noteStaleReply(m *machine, got *message) {
	if w.narrator == nil || w.isBroadcast(got) || slices.ContainsFunc(w.sent, func(sent *message) bool { return sent.isReply }) {
		return
	}
	asked := make(map[reflect.Type]bool)
	for _, sent := range w.machines[got.from-1].inbox {
		isUnknown := !sent.arrived || sent.step > got.step
		switch {
		case sent.from != m.id || sent.isReply:
		case sent.step < min(m.bootedIn, got.step) && sent.arrived:
			asked[sent.kind] = true
		case sent.step >= m.bootedIn && sent.step < len(w.actions) && asked[sent.kind] && isUnknown:
			detail := fmt.Sprintf("%s takes %s for the answer to its %s of step %d, but it answers one from before the restart of %[1]s",
				steps.Name(m.id), steps.Message(got.body), sent.kind.Name(), sent.step)
			w.staleReply = &forbiddenStep{&node.Violation{Invariant: OldAnswer, Detail: detail}, len(w.actions), w.cluster.LastStep()}
		}
	}
}

// isBroadcast reports whether another server was sent the same type of message in the same step.
func (w *world) isBroadcast(m *message) bool {
	return slices.ContainsFunc(w.machines, func(other *machine) bool {
		return other.id != m.to && slices.ContainsFunc(other.inbox, func(twin *message) bool { return twin.origin == m.origin })
	})
}

// wrongStep returns the step to blame for the end of a shrunk run, or nil. Such a run needs each of its steps, so
// an old answer in it has done harm.
func (w *world) wrongStep() *forbiddenStep {
	if len(w.forbidden) > 0 {
		return &w.forbidden[0]
	}
	if w.broken == nil || w.broken.Invariant == steps.Panic || w.recoverySteps > 0 {
		return nil
	}
	return w.staleReply
}
