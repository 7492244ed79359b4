package grading

import (
	"time"

	"quorumlab/internal/grading/limits"
)

// CallLimit is how much real time one call of a student's code may take. Calls normally take
// microseconds.
const CallLimit = 10 * time.Second

// Calling is called before each call of a student's code. A part is stopped if it makes no further
// call within [CallLimit] and doesn't end.
func Calling() { limits.Calling() }

// tryWithLimits tries a part, see limits.Try.
func tryWithLimits(p Part) (err error, abandoned bool) {
	return limits.Try(limits.Part{Try: p.Try, Call: CallLimit, Unlimited: p.Unlimited})
}
