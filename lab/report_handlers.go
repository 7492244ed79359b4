package lab

import "strings"

// suspectTimeline returns the story of the message behind a handler's panic or a failed Check, or nil.
func (r *Result) suspectTimeline() []string {
	message, found := r.panickedMessage()
	if r.checkBlamesHandler {
		message, found = r.Messages.Journal.Suspect(r.Violation)
	}
	if !found {
		return nil
	}
	return unindented(strings.Split(r.timelineOf(r.Messages.Journal[message]), "\n"))
}
