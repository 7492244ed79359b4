// Package machines supports tests of a user's state machine. It derives a linearizability model from
// the machine, and checks the contract of rsm.StateMachine without a cluster.
package machines

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"unicode/utf8"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

// Specification describes a model that responds like a single copy of a state machine.
type Specification struct {
	New func() rsm.StateMachine
	// Format converts a response to its text in the history, and Parse recovers a command from its text.
	Format func(response []byte) string
	Parse  func(command string) []byte
	// IsRead, if non-nil, reports whether a command is read-only.
	IsRead func(command string) bool
	// Updated, if non-nil, is called for each command that changes the state.
	Updated func(command string)
}

// Model returns the model, whose states are the machine's snapshots.
func (s Specification) Model() linearizability.Model {
	return linearizability.Own("state machine", string(s.New().Snapshot()), s.apply, s.IsRead)
}

func (s Specification) apply(state, command string) (next, response string) {
	m := s.New()
	if err := m.Restore([]byte(state)); err != nil {
		panic(fmt.Errorf("%T.Restore rejected the output of its own Snapshot method: %w", m, err))
	}
	response = s.Format(m.Apply(s.Parse(command)))
	next = string(m.Snapshot())
	if next != state && s.Updated != nil {
		s.Updated(command)
	}
	return next, response
}

// Text returns a command or response as a string. A history must be valid UTF-8, so other data is
// quoted as in Go.
func Text(b []byte) string {
	text := string(b)
	if needsQuotes(text) {
		return strconv.Quote(text)
	}
	return text
}

// Bytes is the inverse of [Text].
func Bytes(text string) []byte {
	if needsQuotes(text) {
		text, _ = strconv.Unquote(text)
	}
	return []byte(text)
}

// needsQuotes reports whether text is invalid UTF-8, or could be mistaken for a string that Text
// has quoted. Ordinary quoted strings, such as JSON values, reach a user's model unchanged.
func needsQuotes(text string) bool {
	if !utf8.ValidString(text) {
		return true
	}
	if !strings.HasPrefix(text, `"`) {
		return false
	}
	unquoted, err := strconv.Unquote(text)
	return err == nil && needsQuotes(unquoted)
}

// WithTextDefaults returns a generator whose operations have the [Text] of their command and
// response as their default input and output.
func WithTextDefaults(next workload.Operations) workload.Operations {
	return func(r *rand.Rand, number int) workload.Invocation {
		i := next(r, number)
		if i.Input == nil {
			i.Input = linearizability.Command{Text: Text(i.Command)}
		}
		if i.Output == nil {
			i.Output = func(response []byte) (any, error) { return Text(response), nil }
		}
		return i
	}
}

// AsText returns a generator whose operations suit a [Specification]: they have no key, and their
// input and output are always text. Any Output function is still called, because it may reject a
// response or remember it for later commands.
func AsText(next workload.Operations) workload.Operations {
	return func(r *rand.Rand, number int) workload.Invocation {
		i := next(r, number)
		decode := i.Output
		i.Key = ""
		i.Input = linearizability.Command{Text: Text(i.Command)}
		i.Output = func(response []byte) (_ any, err error) {
			if decode != nil {
				_, err = decode(response)
			}
			return Text(response), err
		}
		return i
	}
}
