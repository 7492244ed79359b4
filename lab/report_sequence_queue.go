package lab

import (
	"strings"

	"quorumlab/internal/sequence"
)

// addQueueMessages adds the messages of a queue to a recorded run, so that its sequence diagram can
// follow one of them.
func (r *Result) addQueueMessages(run *sequence.Run) {
	if r.Messages == nil {
		return
	}
	failed, anyFailed := r.failedMessage()
	index := make(map[string]int)
	for _, trace := range r.Messages.Messages {
		// A handler's follow-up message belongs to the life of the message that it was handling.
		if trace.ByHandler {
			continue
		}
		i, known := index[trace.Value]
		if !known {
			i = len(run.QueueMessages)
			index[trace.Value] = i
			run.QueueMessages = append(run.QueueMessages, sequence.QueueMessage{
				Body:   trace.Value,
				Failed: anyFailed && trace.Value == failed,
				Life:   r.Messages.Journal.Of(trace.Value),
			})
		}
		run.QueueMessages[i].Removed = max(run.QueueMessages[i].Removed, trace.Removed)
	}
}

// failedMessage returns the body of the message that the run's violation is about, if there is one.
func (r *Result) failedMessage() (body string, found bool) {
	// A server's invariant is about its log, even if the report quotes a message from that log.
	body, found = r.panickedMessage()
	if found || r.Violation == "" || r.noticedAt > 0 {
		return body, found
	}
	if r.checkBlamesHandler {
		return r.Messages.Journal.Suspect(r.Violation)
	}
	first := len(r.Violation)
	for _, trace := range r.Messages.Messages {
		if i := indexOfMention(r.Violation, trace.Value); i >= 0 && i < first && !trace.ByHandler {
			first, body, found = i, trace.Value, true
		}
	}
	return body, found
}

// indexOfMention returns the position at which text first names a message body, or -1. A body of one
// letter could be the article "a", so it must be in quotes or parentheses.
func indexOfMention(text, body string) int {
	opening, closing := " \"(", " \"),.:;\n"
	if len(body) == 1 {
		opening, closing = "\"(", "\")"
	}
	text += "\n"
	for i := 1; body != ""; i++ {
		next := strings.Index(text[i:], body)
		if next < 0 {
			break
		}
		i += next
		if end := i + len(body); end < len(text) && strings.Contains(opening, text[i-1:i]) && strings.Contains(closing, text[end:end+1]) {
			return i
		}
	}
	return -1
}
