package effects

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Dropped returns a message that a handler discarded without saving it, and without ever completing the
// call that had failed.
func (j Journal) Dropped() (message string, found bool) {
	for _, message := range slices.Sorted(maps.Keys(j)) {
		if life := j[message]; life.ClaimedComplete() && life.SkippedCall {
			return message, true
		}
	}
	return "", false
}

// WhyDropped returns a clause, starting with a comma, that explains how a handler discarded a failing
// message without saving it, and what the handler could do instead. It returns "" for other messages.
func (l *Life) WhyDropped() string {
	if !l.ClaimedComplete() {
		return ""
	}
	cause := fmt.Sprintf("acknowledged attempt %d without finishing its work", l.AcknowledgedAttempt)
	settlement := "acknowledgement"
	if l.AcknowledgedAttempt == 0 {
		cause, settlement = "rejected it, and the queue discarded it", "rejection"
	}
	var details []string
	if l.SettledAfterFailure {
		details = append(details, "a failed call panics instead of returning an error, and deferred calls still run, "+
			"so skip the "+settlement+" after a panic to have the message redelivered")
	}
	for _, isRow := range []bool{false, true} {
		if s, found := l.lastSave(isRow); found {
			details = append(details, fmt.Sprintf("%v does not count, because %s", s, s.Flaw))
		}
	}
	details = append(details, "to give up on a message, "+l.adviceOnSaving())
	return fmt.Sprintf(", because the handler %s (%s)", cause, strings.Join(details, "; "))
}

// lastSave returns the handler's latest row or published message, which is the most likely to have been
// meant to save the message.
func (l *Life) lastSave(isRow bool) (s Save, found bool) {
	for _, s := range slices.Backward(l.outputs.saves) {
		if isRow == (s.Queue == "") {
			return s, true
		}
	}
	return Save{}, false
}

// adviceOnSaving lists the ways to keep a message, except those that the handler has already tried.
func (l *Life) adviceOnSaving() string {
	advice := `call job.Set("failed/"+job.Text, job.Text)`
	if slices.ContainsFunc(l.outputs.saves, func(s Save) bool { return s.Queue == "" && strings.HasPrefix(s.Name, "failed/") }) {
		advice = "store job.Text in a new row, which no job overwrites or deletes and no successful job writes,"
	}
	if _, publishes := l.lastSave(false); !publishes {
		advice = "publish it to another queue or " + advice
	}
	switch {
	case l.AcknowledgedAttempt == 0:
		return "set the queue's DeadLetters option, or " + advice + " before rejecting it"
	case l.KeptIfRejected:
		advice = "reject it instead, or " + advice
	}
	return advice + " before acknowledging it"
}
