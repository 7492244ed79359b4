package effects

import (
	"fmt"
	"slices"
)

// Output identifies a published message body or, if Queue is empty, a database key.
type Output struct{ Queue, Name string }

// Save is an output of a failing message that a handler discarded. Unless it has a flaw, the message
// appears to be recoverable from it.
type Save struct {
	Output
	Value string
	Flaw  Flaw
	// ContainsMessage reports whether Value contains the failing message's text.
	ContainsMessage bool
}

// Flaw is a clause that explains why an output does not save a message.
type Flaw string

// The flaws of an output.
const (
	Anonymous     Flaw = "it does not identify the failed message"
	LeftBySuccess Flaw = "a successful job also leaves it behind"
	Removed       Flaw = "it was later overwritten or deleted"
	AlsoDropped   Flaw = "a handler then gave up on that message too"
	NotPublished  Flaw = "the call to Publish failed"
)

// LikeSuccess returns the flaw of an output that resembles the given value of a successful job.
func LikeSuccess(value string) Flaw {
	return Flaw("a successful job leaves the similar value " + Quote(value))
}

// LikeRetry returns the flaw of an output that resembles the given value of an attempt that was retried.
func LikeRetry(value string) Flaw {
	return Flaw("an attempt that is retried leaves the similar value " + Quote(value))
}

// LikeEarlier returns the flaw of an output that resembles a value that a job left before its call failed.
func LikeEarlier(value string) Flaw {
	return Flaw("the job had already left the value " + Quote(value) + " before its call failed")
}

func (s Save) String() string { return "the " + s.describe() }

// describe is like String, but omits the article.
func (s Save) describe() string {
	if s.Queue == "" {
		return fmt.Sprintf("row %s = %s", Quote(s.Name), Quote(s.Value))
	}
	return fmt.Sprintf("message %s in the queue %q", Quote(s.Name), s.Queue)
}

// outputs records the rows and follow-up messages that a message's jobs leave behind.
type outputs struct {
	rows  map[string]string
	saves []Save // in chronological order
}

// RecordWrite records that one of the message's jobs wrote a row. An empty value deletes the row.
func (l *Life) RecordWrite(key, value string) {
	if l.outputs.rows == nil {
		l.outputs.rows = make(map[string]string)
	}
	l.outputs.rows[key] = value
}

// Written returns the latest value that the message's jobs wrote to a database key.
func (l *Life) Written(key string) string { return l.outputs.rows[key] }

// AddSave records an output of a failing message that a handler discarded.
func (l *Life) AddSave(s Save) { l.outputs.saves = append(l.outputs.saves, s) }

// IsSaved reports whether a discarded message appears to be recoverable from one of its outputs.
func (l *Life) IsSaved() bool {
	return slices.ContainsFunc(l.outputs.saves, func(s Save) bool { return s.Flaw == "" })
}

// SavedIn describes the outputs from which a failing message appears to be recoverable, in sorted order.
func (l *Life) SavedIn() (all []string) {
	for _, s := range l.outputs.saves {
		if s.Flaw == "" {
			all = append(all, s.String())
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
