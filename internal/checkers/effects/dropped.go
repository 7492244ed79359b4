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

// WhyDropped explains how a handler discarded a failing message without saving it, and what the handler
// could do instead. The text starts with a comma, because it continues a sentence, and omits the final
// full stop. WhyDropped returns "" for other messages.
func (l *Life) WhyDropped() string {
	if !l.ClaimedComplete() {
		return ""
	}
	cause := fmt.Sprintf("acknowledged attempt %d without finishing its work", l.AcknowledgedAttempt)
	settlement := "acknowledgement"
	if l.AcknowledgedAttempt == 0 {
		cause, settlement = "rejected it, and the queue discarded it", "rejection"
	}
	sentences := []string{", because the handler " + cause}
	if l.SettledWhilePanicking {
		sentences = append(sentences, "A failed call panics instead of returning an error, and deferred calls still run")
	}
	if l.SettledWhilePanicking || l.NeverRetried {
		sentences = append(sentences, "To have the message redelivered, skip the "+settlement+" after a panic")
	}
	for _, isRow := range []bool{false, true} {
		if s, found := l.lastSave(isRow); found {
			sentences = append(sentences, fmt.Sprintf("The %s does not count, because %s", s.describe(), s.Flaw))
		}
	}
	return strings.Join(append(sentences, l.adviceOnSaving()...), ". ")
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

// adviceOnSaving returns sentences that list the ways to keep a message, except those that the handler has
// already tried.
func (l *Life) adviceOnSaving() (sentences []string) {
	how := `call job.Set("failed/"+job.Text, job.Text)`
	usesTable := func(s Save) bool { return s.Queue == "" && strings.HasPrefix(s.Name, "failed/") }
	if row, writes := l.lastSave(true); slices.ContainsFunc(l.outputs.saves, usesTable) {
		how = "store job.Text in the value of a new row, which no job overwrites or deletes and no successful job writes,"
	} else if writes && !row.ContainsMessage {
		how = "store job.Text in a row's value: " + how
	}
	settling := "acknowledging"
	var alternatives []string
	switch {
	case l.AcknowledgedAttempt == 0:
		settling = "rejecting"
		alternatives = append(alternatives, "set the queue's DeadLetters option")
	case l.KeptIfRejected:
		alternatives = append(alternatives, "reject it instead")
	}
	last, publishes := l.lastSave(false)
	if !publishes {
		alternatives = append(alternatives, "publish it to another queue first")
	} else if last.Flaw == NotPublished {
		alternatives = append(alternatives, "let the message be redelivered if Publish fails")
	}
	sentences = append(sentences, fmt.Sprintf("To give up on a message, %s before %s it", how, settling))
	if len(alternatives) > 0 {
		sentences = append(sentences, "Alternatively, "+strings.Join(alternatives, ", or "))
	}
	return sentences
}
