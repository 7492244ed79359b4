package grading

import (
	"runtime/debug"

	"quorumlab/internal/grading/stack"
)

// Panicked describes a panic that was just recovered.
func Panicked(reason any) error { return stack.Panicked(reason, debug.Stack()) }
