// Package limits stops a student's code that hangs, fills the memory or takes too long.
package limits

import (
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"quorumlab/internal/grading/stack"
	"quorumlab/internal/system/cputime"
	"quorumlab/internal/system/watchdog"
)

// What a part may use. Parts take seconds and some hundred megabytes.
const (
	maxCPU     = 2 * time.Minute
	MostMemory = 3 << 30
)

var called atomic.Uint64

// Calling notes a call of a student's code.
func Calling() { called.Add(1) }

// Part is a part of an exercise, and the real time that one call of the student's code may take in it.
type Part struct {
	Try       func() error
	Call      time.Duration
	Unlimited bool
}

// Try tries a part. If it exceeds the limits, it is abandoned, and nothing else may be
// tried, because it can't be stopped.
func Try(p Part) (err error, abandoned bool) {
	var wrong error
	var lastStack []byte
	try := func() {
		defer func() { lastStack = debug.Stack() }()
		wrong = p.Try()
	}
	began := cputime.Total()
	ending, stopped := watchdog.Run(try, 20*time.Millisecond, called.Load, func(_ uint64, idle time.Duration) error {
		switch {
		case p.Unlimited:
			return nil
		case idle > p.Call:
			return fmt.Errorf("stopped: a call of your code doesn't end%s", stack.InCode(watchdog.Stacks()))
		case watchdog.HeapExceeds(MostMemory):
			return fmt.Errorf("stopped: your code uses more than %d GiB of memory", MostMemory>>30)
		case cputime.Total()-began > maxCPU:
			return fmt.Errorf("stopped: your code doesn't end, after %v of CPU time%s", maxCPU, stack.InCode(watchdog.Stacks()))
		}
		return nil
	})
	switch {
	case stopped != nil:
		return stopped, true
	case ending.Panic != nil:
		return stack.Panicked(ending.Panic, ending.Stack), false
	case !ending.Returned:
		return fmt.Errorf("a call ended its goroutine%s, as t.FailNow and runtime.Goexit do", stack.InCode(lastStack)), false
	}
	return wrong, false
}
