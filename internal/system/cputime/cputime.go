// Package cputime measures the CPU time of the current process, which, unlike wall-clock time, is
// barely affected by other programs.
package cputime

import (
	"sync/atomic"
	"time"
)

// Used returns the user and system CPU time consumed by the current process. On platforms that do
// not report CPU time, it returns the wall-clock time since startup as user time.
func Used() (user, system time.Duration) { return used() }

// Total returns the sum of user and system time.
func Total() time.Duration {
	user, system := used()
	return user + system
}

var children atomic.Int64

// AddChild records CPU time consumed by a child process.
func AddChild(d time.Duration) { children.Add(int64(d)) }

// WithChildren returns [Total] plus all the time recorded by [AddChild].
func WithChildren() time.Duration { return Total() + time.Duration(children.Load()) }
