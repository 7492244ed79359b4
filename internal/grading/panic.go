package grading

import (
	"runtime/debug"

	"quorumlab/internal/grading/stack"
)

// Panicked converts the value returned by recover to an error that includes the file and line of
// the panic in the student's code. Call it from the deferred function that recovered the panic.
func Panicked(reason any) error { return stack.Panicked(reason, debug.Stack()) }
