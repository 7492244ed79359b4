package grading

import (
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"quorumlab/docs/exercises/grading/internal/stack"
	"quorumlab/internal/system/cputime"
	"quorumlab/internal/system/watchdog"
)

// CallLimit is how much real time one call of a student's code may take. Calls normally take
// microseconds.
const CallLimit = 10 * time.Second

// What a part may use. Parts take seconds and some hundred megabytes.
const (
	mostCPU    = 2 * time.Minute
	mostMemory = 3 << 30
)

var called atomic.Uint64

// Calling is called before each call of a student's code. A part is stopped if it makes no further
// call within [CallLimit] and doesn't end.
func Calling() { called.Add(1) }

// limited tries a part. If it exceeds the limits, it is abandoned, and nothing else may be
// tried, because it can't be stopped.
func limited(p Part, call time.Duration) (err error, abandoned bool) {
	var wrong error
	var lastStack []byte
	try := func() {
		defer func() { lastStack = debug.Stack() }()
		wrong = p.Try()
	}
	began := cputime.Total()
	ending, stopped := watchdog.Run(try, 20*time.Millisecond, called.Load, func(_ uint64, still time.Duration) error {
		switch {
		case p.Unlimited:
			return nil
		case still > call:
			return fmt.Errorf("stopped: a call of your code doesn't end%s", stack.InCode(watchdog.Stacks()))
		case watchdog.HeapExceeds(mostMemory):
			return fmt.Errorf("stopped: your code uses more than %d GiB of memory", mostMemory>>30)
		case cputime.Total()-began > mostCPU:
			return fmt.Errorf("stopped: your code doesn't end, after %v of CPU time%s", mostCPU, stack.InCode(watchdog.Stacks()))
		}
		return nil
	})
	switch {
	case stopped != nil:
		return stopped, true
	case ending.Panic != nil:
		return panicked(ending.Panic, ending.Stack), false
	case !ending.Returned:
		return fmt.Errorf("a call ended its goroutine%s, as t.FailNow and runtime.Goexit do", stack.InCode(lastStack)), false
	}
	return wrong, false
}
