package effects

import (
	"fmt"
	"strconv"
	"time"

	"quorumlab/internal/text/names"
)

// Step is one entry in a message's timeline.
type Step struct {
	At time.Duration
	// Order numbers the steps of all messages in a run, because many steps take no virtual time.
	Order int
	Kind  Kind
	// Job is the job that took the step. It is zero for a step of a producer or a queue.
	Job Job
	// Text is a sentence without the full stop. If Job is set, the sentence omits its subject.
	Text string
	// Effect is the name of the side effect, if Kind is [Effect].
	Effect string
	// Key identifies the database key or idempotency key that the step used, if Access is set.
	Key    string
	Access Access

	value string // the row's new value, if the step writes to the database
}

// Kind classifies a timeline entry, and determines whether the entry is kept when a long timeline
// is abridged.
type Kind int

// Kinds of timeline entry.
const (
	Routine Kind = iota
	Effect
	Removal  // a queue discards the message
	Fault    // the consumer that holds the message crashes or pauses
	Injected // like Fault, but a crash point fault targeted this job or message
)

// Access describes how a step used a key.
type Access int

// Kinds of access.
const (
	NoAccess Access = iota
	Read
	Write
	// StaleWrite replaces a value that another job wrote after this job last used the key.
	StaleWrite
)

// Writes reports whether the access changes the key.
func (a Access) Writes() bool { return a == Write || a == StaleWrite }

// Job identifies one invocation of a handler.
type Job struct {
	ID      int // unique within a run, starting at 1
	Client  int
	Message string // text of the delivered message
	Attempt int
	// Duplicate reports whether the job handles a copy that the producer resent.
	Duplicate bool
	// Superseded reports whether the message had been redelivered by the time of the step.
	Superseded bool
}

// Add appends a step to the message's timeline. A database write must first be passed to [Life.RecordWrite].
func (l *Life) Add(s Step) {
	if s.Access.Writes() {
		s.value = l.Rows[s.Key]
	}
	l.steps = append(l.steps, s)
}

func (s Step) isFault() bool { return s.Kind == Fault || s.Kind == Injected }

// sentence describes the step. If namesMessage is set, the subject identifies the job's message,
// which is necessary in a timeline that contains the jobs of multiple messages.
func (s Step) sentence(namesMessage bool) string {
	j := s.Job
	if j.ID == 0 {
		return s.Text + "."
	}
	var handling string
	switch {
	case j.Superseded && namesMessage:
		handling = fmt.Sprintf(", still handling attempt %d of %s,", j.Attempt, Quote(j.Message))
	case j.Superseded:
		handling = fmt.Sprintf(", still handling attempt %d,", j.Attempt)
	case j.Duplicate && namesMessage:
		handling = fmt.Sprintf(", handling the duplicate of %s,", Quote(j.Message))
	case j.Duplicate:
		handling = ", handling the duplicate,"
	case j.Attempt > 1 && namesMessage:
		handling = fmt.Sprintf(", handling attempt %d of %s,", j.Attempt, Quote(j.Message))
	case namesMessage:
		handling = fmt.Sprintf(", handling %s,", Quote(j.Message))
	}
	return fmt.Sprintf("C%d%s %s.", j.Client, handling, s.Text)
}

// Quote quotes a user-supplied string for a timeline, and truncates it if it is long.
func Quote(text string) string { return QuoteChange(text, text) }

// QuoteChange is like [Quote], but if text is long, it keeps the part where text first differs from
// other.
func QuoteChange(text, other string) string {
	const maxRunes = 60
	return strconv.Quote(names.Contrast(text, other, maxRunes))
}
