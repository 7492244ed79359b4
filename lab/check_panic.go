package lab

import (
	"bytes"
	"errors"

	"quorumlab/sim"
)

// stackOf returns the stack trace of the panic that caused failure, or nil if there was no panic.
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

// PanicCalls returns the stack frames of the panic that ended the run, innermost first, each with
// its file and line. It returns nil if there was no panic.
func (r *Result) PanicCalls() []string { return panicFrames(r.stack) }

// raisedAt returns the innermost stack frame of the panic that ended the run, or "" if the run did
// not fail with a plain panic. Two panics count as the same failure only if they were raised at the
// same location.
func (r *Result) raisedAt() string {
	if r.Failure != (Class{Judge: Inside, Invariant: "panic"}) && r.Failure != (Class{Judge: Outside, Invariant: NoPanic}) {
		return ""
	}
	for _, frame := range panicFrames(r.stack) {
		return frame
	}
	return ""
}

// panicFrames extracts the frames that led to a panic from a stack trace, innermost first.
func panicFrames(stack []byte) []string {
	_, calls, found := bytes.Cut(stack, []byte("\npanic("))
	if !found {
		return nil
	}
	return frames(calls)
}

// maxFrames is the maximum number of stack frames to print.
const maxFrames = 12
