package grading

import (
	"time"

	"quorumlab/internal/grading/limits"
)

// CallLimit is the maximum wall-clock time that one call to the student's code may take. Calls
// normally take microseconds.
const CallLimit = 10 * time.Second

// Calling restarts the grader's timeout, and must precede each call to the student's code. The
// grader stops a part that neither returns nor calls Calling again within [CallLimit].
func Calling() { limits.Calling() }

// SetInput records a function that describes the input of the following calls to the student's code. If
// one of them does not return, the grader calls describe on another goroutine, and reports the result. A nil
// function clears the input.
func SetInput(describe func() string) { limits.SetInput(describe) }

// tryWithLimits runs p.Try under the time and memory limits. See [limits.Try].
func tryWithLimits(p Part) (err error, abandoned bool) {
	return limits.Try(limits.Part{Try: p.Try, Call: CallLimit, Unlimited: p.Unlimited})
}
