// Package describe formats the messages and timers of any protocol, so that they appear
// consistently in traces, searches, reports and the player.
package describe

import (
	"fmt"
	"reflect"
	"strings"

	"quorumlab/node"
)

// Type returns the unqualified name of v's type, or the name that v reports through node.TypeNamer.
func Type(v any) string {
	if named, is := v.(node.TypeNamer); is {
		return named.TypeName()
	}
	if v == nil {
		return "<nil>"
	}
	name := reflect.TypeOf(v).String()
	return name[strings.LastIndexByte(name, '.')+1:]
}

// Wrapper is implemented by messages that only route another message, such as to a partition.
type Wrapper interface{ WrappedMessage() node.Message }

// Unwrapped returns the message that m wraps, or else m. Figures name this message, whereas faults
// select the wrapper's type.
func Unwrapped(m node.Message) node.Message {
	if w, ok := m.(Wrapper); ok {
		return w.WrappedMessage()
	}
	return m
}

// Name returns the name under which figures and reports show a message.
func Name(m node.Message) string { return Type(Unwrapped(m)) }

// Value formats v using its String method or, if it has none, as its type and fields.
func Value(v any) string {
	text := fmt.Sprintf("%+v", v)
	if _, ok := v.(fmt.Stringer); ok {
		return text
	}
	return Type(v) + text
}

// Timer returns a timer's name if the handler implements node.TimerNamer, and otherwise a name such
// as "timer 2".
func Timer(handler any, t node.Timer) string {
	if namer, ok := handler.(node.TimerNamer); ok {
		return namer.TimerName(t)
	}
	return fmt.Sprintf("timer %d", t)
}

// IsRefusal reports whether figures draw a message as a rejection. A node.Refuser decides for itself.
// Any other message is a rejection if its content says so, or if it withholds a vote or a promise.
func IsRefusal(m node.Message) bool {
	m = Unwrapped(m)
	if refuser, ok := m.(node.Refuser); ok {
		return refuser.Refuses()
	}
	return Content(m).Rejection || withholdsVote(m)
}

// withholdsVote reports whether m responds to a candidate without granting a vote or a promise.
func withholdsVote(m node.Message) bool {
	// A protocol may use one Go type for all its messages, most of which are then not votes. A
	// pre-vote response grants no vote either, even if it is positive.
	_, hasContent := m.(node.ContentReporter)
	_, hasKinds := m.(node.TypeNamer)
	if content := Content(m); hasContent || hasKinds {
		if !content.Vote || content.PreVote {
			return false
		}
	}
	switch m := m.(type) {
	case node.Voter:
		return !m.Votes()
	case node.Promiser:
		return m.Promises().Ballot == 0
	}
	return false
}

// FalseFlag returns the name of a message's only Boolean field, such as Granted, if that field is
// false. Otherwise, it returns "".
func FalseFlag(m node.Message) (name string) {
	v := reflect.Indirect(reflect.ValueOf(m))
	if v.Kind() != reflect.Struct {
		return ""
	}
	for field, value := range v.Fields() {
		if value.Kind() != reflect.Bool {
			continue
		}
		if name != "" || value.Bool() {
			return ""
		}
		name = field.Name
	}
	return name
}

// Content returns the content that a message reports, or the zero value if the message does not
// implement node.ContentReporter.
func Content(m node.Message) node.Content {
	if reporter, ok := m.(node.ContentReporter); ok {
		return reporter.Content()
	}
	return node.Content{}
}

// maxEntries exceeds the length of any simulated log.
const maxEntries = 1 << 31

// Status returns a server's status for display. If Last has underflowed, as len(log)-1 does for an
// empty log, Status sets it to zero, so that callers can safely read every entry.
func Status(server node.StatusReporter) node.Status {
	status := server.Status()
	if status.Last > status.First && status.Last-status.First > maxEntries {
		status.Last = 0
	}
	return status
}
