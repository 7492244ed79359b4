package effects

import "time"

// Action is something that a handler did, in the structured form that a diagram needs.
type Action struct {
	Kind   ActionKind
	At     time.Duration
	Client int    // number of the consumer
	Name   string // the effect, the database key, or the body of the follow-up message
}

// ActionKind is the kind of an [Action].
type ActionKind int

// The kinds of action.
const (
	Performed   ActionKind = iota // performed a side effect
	Skipped                       // skipped a side effect, because its idempotency key had been used
	Wrote                         // changed the database
	Published                     // published a follow-up message
	Stopped                       // a fault crashed or paused the consumer during the job
	Delayed                       // a fault delayed only this job
	Killed                        // a fault killed only this job
	CallFailed                    // a fault made a call fail, and Job.Try returns the error
	Unconfirmed                   // a fault discarded the publisher confirm; the client is the producer
)

// LostConfirm is an event in a producer's transcript. It reports that a fault discarded the publisher
// confirm of a message after the client had received it, so that the producer will resend the message.
type LostConfirm struct{ Body string }

// Abandoned is an event in a producer's transcript. It reports that the producer has stopped waiting for
// the publisher confirm of a message, and will not resend the message.
type Abandoned struct{ Body string }
