package lab

import (
	"bytes"
	"errors"

	"quorumlab/sim"
)

// stackOf is the stack trace of the panic that ended a run, or nil.
func stackOf(failure error) []byte {
	var inHandler interface{ HandlerStack() []byte }
	if errors.As(failure, &inHandler) {
		return inHandler.HandlerStack()
	}
	if f, ok := errors.AsType[*sim.Failure](failure); ok {
		return f.Stack
	}
	return nil
}

// PanicCalls returns the calls that led to the panic that ended the run, the innermost first, each
// with its place in the source. It is empty if there was no panic.
func (r *Result) PanicCalls() []string { return panicFrames(r.stack) }

// raisedAt is the place in the source where a panic without an invariant ended the run. Two panics
// are the same failure only if they have the same place.
func (r *Result) raisedAt() string {
	if r.Failure != (Class{Judge: Inside, Invariant: "panic"}) && r.Failure != (Class{Judge: Outside, Invariant: NoPanic}) {
		return ""
	}
	for _, frame := range panicFrames(r.stack) {
		return frame
	}
	return ""
}

// panicFrames are the calls that led to a panic, the innermost first.
func panicFrames(stack []byte) []string {
	_, calls, found := bytes.Cut(stack, []byte("\npanic("))
	if !found {
		return nil
	}
	return frames(calls)
}

// maxFrames limits how many calls of a stack are shown.
const maxFrames = 12
