package sequence

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/narrative/lifecycle"
	"quorumlab/internal/text/names"
	"quorumlab/mq"
	"quorumlab/node"
)

// queueLabel describes a message between a client and a server in the terms of the queue.
type queueLabel struct {
	name   string // such as "Deliver"
	body   string // of the queue message; empty if the name suffices
	detail string // such as "attempt 2"
	// failure is set for a delivery that arrives together with the rejection of a settlement.
	failure string

	stacked  bool // whether the body needs a separate line, to save width
	rejects  bool
	delivers bool
	resent   bool // whether this response repeats one that was lost
}

func (l queueLabel) diagramLabel() node.DiagramLabel {
	return node.DiagramLabel{Name: l.name, Fields: l.detail, Payload: l.body}
}

func (l queueLabel) lines() []Line {
	lines := []Line{{Bold: l.name, Plain: l.body, Rejection: l.rejects}}
	if l.stacked && l.body != "" {
		lines = []Line{{Bold: l.name, Rejection: l.rejects}, {Plain: l.body}}
	}
	if l.detail != "" {
		lines = append(lines, Line{Plain: l.detail})
	}
	if l.resent {
		lines = append(lines, Line{Plain: "(resent)"})
	}
	if l.failure != "" {
		lines = append(lines, Line{Bold: l.failure, Rejection: true})
	}
	return lines
}

// shorten truncates a user's text, such as a message body, to the width of a column.
func shorten(text string) string {
	const maxCharacters = 20
	return names.Truncate(text, maxCharacters)
}

func quoteName(name string) string { return "“" + shorten(name) + "”" }

var requestNames = [...]string{
	lifecycle.Publishing:    "Publish",
	lifecycle.Delivering:    "Receive",
	lifecycle.Fetching:      "Fetch",
	lifecycle.Acknowledging: "Ack",
	lifecycle.Returning:     "Return",
	lifecycle.Rejecting:     "Reject",
	lifecycle.Extending:     "Extend",
	lifecycle.Committing:    "Commit",
}

// requestLabel returns the label of one of the stage's requests.
func requestLabel(s *stage, request *message, detail Detail) queueLabel {
	label := queueLabel{name: requestNames[s.Kind]}
	switch {
	case s.IsDelivery():
		return label
	case s.Kind == lifecycle.Committing:
		label.body, label.stacked = fmt.Sprint("offset ", s.Offset), true
	case s.Kind == lifecycle.Publishing || detail < Condensed:
		label.body, label.stacked = shorten(s.Body), detail >= Condensed
	}
	if retries := slices.Index(s.Requests, request); retries > 0 {
		label.detail = fmt.Sprint("retry ", retries)
	}
	return label
}

func responseLabel(s *stage, detail Detail) queueLabel {
	var code mq.Code
	switch {
	case errors.As(s.Err, &code):
		return queueLabel{name: describeCode(code), rejects: true}
	case s.Kind == lifecycle.Publishing:
		return queueLabel{name: "Confirm"}
	case !s.IsDelivery():
		return queueLabel{name: "OK"}
	}
	label := queueLabel{name: "Deliver", delivers: true}
	if detail < Minimal {
		label.body = shorten(s.Body)
	}
	switch {
	case s.Kind == lifecycle.Fetching:
		label.detail = fmt.Sprint("offset ", s.Offset)
	case s.Death != nil && s.Lease.Attempt == 1:
		label.detail = "dead letter"
	default:
		label.detail = fmt.Sprint("attempt ", s.Lease.Attempt)
	}
	return label
}

func redirectLabel() queueLabel { return queueLabel{name: "Not leader", rejects: true} }

func describeCode(code mq.Code) string {
	if code == mq.ErrSettled {
		return "already settled"
	}
	return code.Error()
}

func describeReason(reason mq.Reason) string {
	if reason == mq.ReasonLength {
		return "queue full"
	}
	return reason.String()
}

// requestNoun returns the word for a command in a title.
func requestNoun(command mq.Command) string {
	switch command.(type) {
	case mq.Acknowledge:
		return "acknowledgement"
	case mq.Publish, mq.Append:
		return "publish request"
	case mq.Commit:
		return "offset commit"
	}
	return "request"
}

func lostRequestName(command mq.Command) string { return "lost " + requestNoun(command) }

// listValues lists a few values, or else the first and the last.
func listValues(values []string) string {
	const maxValues = 3
	if len(values) > maxValues {
		return values[0] + " … " + values[len(values)-1]
	}
	return strings.Join(values, ", ")
}
