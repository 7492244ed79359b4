// Package blame carries the subject of a violation from a checker to the failure report, so that the
// report never has to recover the subject from the violation's text.
package blame

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Subject identifies the parts of a run that a checker rejected. Each list starts with its most
// important element, and may be empty.
type Subject struct {
	Servers  []node.ID
	Indexes  []uint64 // log indexes or slots
	Commands []string // encoded state machine commands
	Requests []Request
	Messages []Message
	At       time.Duration // time of the last event that matters; zero if the checker has no clock
	Since    time.Duration // time of the first such event, or zero if it is unknown

	// Culprit is the server that broke a rule, if the violation only came to light in another server's
	// handler call. Otherwise, it may be zero.
	Culprit node.ID

	// SameCommand reports that the violation contrasts two log entries that contain the same command.
	// Such entries break a rule, but do not show the harm.
	SameCommand bool
}

// Request identifies a client operation.
type Request struct {
	Client        node.ID
	Called, Ended time.Duration
}

// Message identifies a queue message or log record by its body, or else by its queue and number.
type Message struct {
	Queue  string // may be empty if Body is set
	Body   string
	Number uint64
}

// Add merges other into s, and keeps the later time.
func (s *Subject) Add(other Subject) {
	s.Servers = union(s.Servers, other.Servers)
	s.Indexes = union(s.Indexes, other.Indexes)
	s.Commands = union(s.Commands, other.Commands)
	s.Requests = union(s.Requests, other.Requests)
	s.Messages = union(s.Messages, other.Messages)
	s.At = max(s.At, other.At)
	s.Since = cmp.Or(s.Since, other.Since)
	s.Culprit = cmp.Or(s.Culprit, other.Culprit)
	s.SameCommand = s.SameCommand || other.SameCommand
}

// union appends the elements of more that are neither zero nor already in list.
func union[T comparable](list, more []T) []T {
	var zero T
	for _, element := range more {
		if element != zero {
			list = names.AppendNew(list, element)
		}
	}
	return list
}

// Of returns the subject of a violation whose message has the given format arguments. It consists of
// the arguments of type node.ID and [Argument].
func Of(arguments ...any) (s Subject) {
	for _, argument := range arguments {
		switch a := argument.(type) {
		case node.ID:
			s.Add(Servers(a))
		case Argument:
			s.Add(a.Subject)
		}
	}
	return s
}

// Servers returns a subject that consists of the given servers.
func Servers(ids ...node.ID) Subject { return Subject{Servers: ids} }

// Argument is a format argument that prints as Value, and contributes Subject to the result of [Of].
type Argument struct {
	Value   any
	Subject Subject
}

// Format implements fmt.Formatter.
func (a Argument) Format(f fmt.State, verb rune) { fmt.Fprintf(f, fmt.FormatString(f, verb), a.Value) }

// Server returns an argument that prints a server's name, such as S1.
func Server(id node.ID) Argument { return Argument{fmt.Sprintf("S%d", id), Servers(id)} }

// Index returns an argument for a log index or slot.
func Index[T ~uint64 | ~int](index T) Argument {
	return Argument{index, Subject{Indexes: []uint64{uint64(index)}}}
}

// Body returns an argument for the body of a queue message.
func Body[T string | []byte](body T) Argument {
	return Argument{body, Subject{Messages: []Message{{Body: string(body)}}}}
}

// Time returns an argument for a point in virtual time.
func Time(at time.Duration) Argument { return Argument{at, Subject{At: at}} }

type subjectError struct {
	error
	subject Subject
}

func (e *subjectError) Unwrap() error { return e.error }

// Wrap returns an error that has the same text as err, and carries s. It returns nil if err is nil.
func Wrap(err error, s Subject) error {
	if err == nil {
		return nil
	}
	return &subjectError{err, s}
}

// From returns the subject that err carries, and reports whether there is one.
func From(err error) (Subject, bool) {
	if e, ok := errors.AsType[*subjectError](err); ok {
		return e.subject, true
	}
	return Subject{}, false
}

// Table holds the subject of each invariant's first violation. It is for checkers whose results
// have a public type with no space for a subject. Such a checker embeds a Table through an unexported
// alias. Table has no exported methods, so the checker's API does not change.
type Table struct{ byInvariant map[string]Subject }

func (t Table) subjectTable() Table { return t }

// Record stores the subject of an invariant's violation, unless t already has one.
func Record(t *Table, invariant string, s Subject) {
	if t.byInvariant == nil {
		t.byInvariant = make(map[string]Subject)
	}
	if _, known := t.byInvariant[invariant]; !known {
		t.byInvariant[invariant] = s
	}
}

// Lookup returns the subject that checker has recorded for an invariant. It returns false if there
// is none, or if checker does not embed a [Table].
func Lookup(checker any, invariant string) (s Subject, found bool) {
	if c, ok := checker.(interface{ subjectTable() Table }); ok {
		s, found = c.subjectTable().byInvariant[invariant]
	}
	return s, found
}

// Detach moves the subject of a violation to t, and returns the plain *node.Violation. It returns
// any other error unchanged.
func Detach(t *Table, err error) error {
	if err == nil {
		return nil
	}
	s, hasSubject := From(err)
	v, isViolation := errors.AsType[*node.Violation](err)
	if !hasSubject || !isViolation {
		return err
	}
	Record(t, v.Invariant, s)
	return v
}

// Attach is the inverse of [Detach], for an error that checker has returned.
func Attach(checker any, err error) error {
	if v, ok := errors.AsType[*node.Violation](err); ok {
		if s, found := Lookup(checker, v.Invariant); found {
			return Wrap(err, s)
		}
	}
	return err
}
