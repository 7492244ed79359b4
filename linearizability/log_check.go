package linearizability

import (
	"fmt"
	"slices"
	"strings"
)

// LogCheck lists the errors of a log, with the names that Jepsen uses for Kafka. They
// are weaker than linearizability, and some belong to separate promises, such as that
// every record is polled, or polled in order. Each list contains the operations that
// show the error, sorted by call. A poll of several records appears as one poll per
// record. A send that skips offsets is not an error, because other producers may have
// used them.
type LogCheck struct {
	// Inconsistent contains operations that show a different value at an offset than an
	// earlier one.
	Inconsistent []Operation
	// Duplicates contains operations that show a value at a different offset than an
	// earlier one.
	Duplicates []Operation
	// Lost contains acknowledged sends whose value was never polled, although a higher
	// offset was.
	Lost []Operation
	// Aborted contains polls that returned a value whose send certainly failed.
	Aborted []Operation
	// Unexpected contains polls that returned a value that was never sent to their log.
	Unexpected []Operation
	// NonMonotonicPolls contains polls that did not advance from the client's previous
	// poll.
	NonMonotonicPolls []Operation
	// SkippedPolls contains polls that advanced by more than one.
	SkippedPolls []Operation
	// NonMonotonicSends contains sends whose offset is not higher than that of the
	// client's previous send.
	NonMonotonicSends []Operation
	// Unseen is the number of acknowledged sends whose value was not polled, and whose
	// offset is unknown or higher than all polled ones. This is not necessarily an
	// error.
	Unseen int
}

// LogError is a kind of error with its operations.
type LogError struct {
	// Name is the name in Jepsen's kafka workload, such as "lost-write".
	Name       string
	Operations []Operation
}

// Errors returns the errors that occurred, sorted by name.
func (c LogCheck) Errors() []LogError {
	all := []LogError{
		{"aborted-read", c.Aborted},
		{"duplicate", c.Duplicates},
		{"inconsistent-offsets", c.Inconsistent},
		{"lost-write", c.Lost},
		{"nonmonotonic-poll", c.NonMonotonicPolls},
		{"nonmonotonic-send", c.NonMonotonicSends},
		{"poll-skip", c.SkippedPolls},
		{"unexpected", c.Unexpected},
	}
	return slices.DeleteFunc(all, func(e LogError) bool { return len(e.Operations) == 0 })
}

// Verdict returns VerdictViolation if there is any error.
func (c LogCheck) Verdict() Verdict {
	if len(c.Errors()) == 0 {
		return VerdictOK
	}
	return VerdictViolation
}

// String returns the verdict and the errors.
func (c LogCheck) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%v: %d acknowledged sends have not been polled yet\n", c.Verdict(), c.Unseen)
	for _, e := range c.Errors() {
		fmt.Fprintf(&text, "%s %d\n", e.Name, len(e.Operations))
		for _, op := range e.Operations[:min(len(e.Operations), maxListed)] {
			fmt.Fprintf(&text, "  %d %d %v\n", op.Call, op.Return, op)
		}
		if len(e.Operations) > maxListed {
			text.WriteString("  ...\n")
		}
	}
	return text.String()
}

// CheckLog looks for the known errors of logs in a history of Send and Poll. Each key
// is a separate log. The history must contain all sends, also those without an answer.
// Only polls that returned a value count. If a consumer is moved to another offset, for
// example after a rebalance, give it a new client number; otherwise the check reports
// that it has skipped records. An error means that the history is invalid, as with
// [Check].
func CheckLog(h History) (LogCheck, error) {
	if err := h.validate(); err != nil {
		return LogCheck{}, err
	}
	if err := Log().acceptsAll(h); err != nil {
		return LogCheck{}, err
	}
	byCall := slices.Clone(h.expandConsumes())
	for _, op := range h {
		if _, consumes := op.Input.(Consume); consumes && op.Outcome == OutcomeUnknown {
			byCall = append(byCall, op)
		}
	}
	byCall.sortByCall()
	l := logChecker{
		valueAt: make(map[logPosition]string), offsetOf: make(map[Message]int64), polled: make(map[Message]bool),
		failed: make(map[Message]bool), highest: make(map[string]int64),
		lastPoll: make(map[logClient]int64), lastSend: make(map[logClient]int64),
	}
	for _, op := range byCall {
		if in, isSend := op.Input.(Send); isSend {
			m := Message{op.Key, in.Value}
			_, known := l.failed[m]
			l.failed[m] = op.Outcome == OutcomeFailed && (!known || l.failed[m])
		}
	}
	for _, op := range byCall {
		switch op.Outcome {
		case OutcomeOK:
			l.enter(op)
		case OutcomeUnknown:
			// If it was a poll, the client's next offset is unknown.
			delete(l.lastPoll, logClient{op.Client, op.Key})
		}
	}
	l.account(byCall)
	return l.LogCheck, nil
}

type logPosition struct {
	key    string
	offset int64
}

type logClient struct {
	client int
	key    string
}

// logChecker contains what the operations so far have shown.
type logChecker struct {
	LogCheck
	valueAt            map[logPosition]string
	offsetOf           map[Message]int64
	polled             map[Message]bool
	failed             map[Message]bool // of each sent value: whether all its sends failed
	highest            map[string]int64 // the highest polled offset, by key
	lastPoll, lastSend map[logClient]int64
}

func (l *logChecker) enter(op Operation) {
	who := logClient{op.Client, op.Key}
	switch in := op.Input.(type) {
	case Send:
		offset, known := op.Output.(int64)
		if !known {
			return
		}
		if last, any := l.lastSend[who]; any && offset <= last {
			l.NonMonotonicSends = append(l.NonMonotonicSends, op)
		}
		l.lastSend[who] = offset
		l.recordOffset(op, Message{op.Key, in.Value}, offset)
	case Poll:
		value, found := op.Output.(string)
		if !found {
			return
		}
		if last, any := l.lastPoll[who]; any && in.Offset <= last {
			l.NonMonotonicPolls = append(l.NonMonotonicPolls, op)
		} else if any && in.Offset > last+1 {
			l.SkippedPolls = append(l.SkippedPolls, op)
		}
		l.lastPoll[who] = in.Offset
		m := Message{op.Key, value}
		if failed, sent := l.failed[m]; !sent {
			l.Unexpected = append(l.Unexpected, op)
		} else if failed {
			l.Aborted = append(l.Aborted, op)
		}
		l.polled[m] = true
		if highest, any := l.highest[op.Key]; !any || in.Offset > highest {
			l.highest[op.Key] = in.Offset
		}
		l.recordOffset(op, m, in.Offset)
	}
}

// recordOffset stores that a value is at an offset.
func (l *logChecker) recordOffset(op Operation, m Message, offset int64) {
	place := logPosition{op.Key, offset}
	if value, known := l.valueAt[place]; known && value != m.Value {
		l.Inconsistent = append(l.Inconsistent, op)
	} else {
		l.valueAt[place] = m.Value
	}
	if before, known := l.offsetOf[m]; known && before != offset {
		l.Duplicates = append(l.Duplicates, op)
	} else {
		l.offsetOf[m] = offset
	}
}

// account checks what happened to the acknowledged sends.
func (l *logChecker) account(h History) {
	for _, op := range h {
		in, isSend := op.Input.(Send)
		if !isSend || op.Outcome != OutcomeOK || l.polled[Message{op.Key, in.Value}] {
			continue
		}
		// The offset of a send that was only acknowledged is unknown.
		offset, known := op.Output.(int64)
		if highest, any := l.highest[op.Key]; known && any && offset <= highest {
			l.Lost = append(l.Lost, op)
		} else {
			l.Unseen++
		}
	}
}
