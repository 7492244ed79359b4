package steer

import (
	"fmt"
	"reflect"
	"slices"

	"quorumlab/internal/grading/steps"
	"quorumlab/node"
)

// OldAnswer names the rule that a server violates if it mistakes a reply to a request sent before a
// restart for the reply to a new request.
const OldAnswer = "An Answer Belongs to One Question"

// noteStaleReply detects when the server m may have mistaken an old reply, got, for the reply to a
// newer request, and records the delivery for the failure report. The mistake is possible if m sent
// the same type of request before and after a restart, and the peer sent got without having
// received the new request. The check runs only when a failure report is being produced.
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
			detail := fmt.Sprintf("%s treats %s as the reply to its %s from step %d, but it is the reply to a request that %[1]s sent before restarting",
				steps.Name(m.id), steps.Message(got.body), sent.kind.Name(), sent.step)
			w.staleReply = &forbiddenStep{&node.Violation{Invariant: OldAnswer, Detail: detail}, len(w.actions), w.cluster.LastStep()}
		}
	}
}

// isBroadcast reports whether the sender of m also sent the same type of message to another server
// in the same step.
func (w *world) isBroadcast(m *message) bool {
	return slices.ContainsFunc(w.machines, func(other *machine) bool {
		return other.id != m.to && slices.ContainsFunc(other.inbox, func(twin *message) bool { return twin.origin == m.origin })
	})
}

// wrongStep returns the step to blame for the violation in a shrunk run, or nil. Every step of a
// shrunk run is needed to reproduce the violation, so a stale reply in such a run must have
// contributed to it.
func (w *world) wrongStep() *forbiddenStep {
	if len(w.forbidden) > 0 {
		return &w.forbidden[0]
	}
	if w.broken == nil || w.broken.Invariant == steps.Panic || w.recoverySteps > 0 {
		return nil
	}
	return w.staleReply
}
