package lab

import (
	"slices"

	"quorumlab/internal/history/effects"
)

// isAboutHandlers reports whether a Check has failed because of the handlers, and not of the servers. That is so if
// a fault has struck at a place, or if the Check says something else without their database and their effects.
func (r *Result) isAboutHandlers(x checkedExpectation) bool {
	if r.handlers == nil {
		return false
	}
	if slices.ContainsFunc(r.Faults, isCrashPoint) {
		return true
	}
	without, messages := *r, *r.Messages
	messages.Database = make(map[string]string)
	messages.Journal = make(effects.Journal)
	without.Messages = &messages
	return x.check(&without, nil).Text != x.Text
}

// violationHasMessageTimeline reports whether the violation goes on with the story of a message in the hands of handlers.
func (r *Result) violationHasMessageTimeline() bool {
	if r.handlers == nil || r.Messages == nil {
		return false
	}
	if r.Failure.Invariant == handlersReturn {
		_, endless := r.Messages.Journal.Endless()
		return endless
	}
	broken := r.brokenExpectations()
	return r.Failure.Judge == Expected && len(broken) > 0 && broken[0].aboutEffects
}

// panickedMessage returns the message whose handler has ended the run with a panic, if there is one.
func (r *Result) panickedMessage() (message string, found bool) {
	if r.handlers == nil || r.Messages == nil {
		return "", false
	}
	return r.Messages.Journal.Panicked()
}
