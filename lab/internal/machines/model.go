// Package machines supports tests of a user's state machine. It derives a linearizability model from
// the machine, and checks the contract of rsm.StateMachine without a cluster.
package machines

import (
	"fmt"
	"math/rand/v2"
	"strconv"

	"quorumlab/internal/text/names"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

// Specification describes a model that responds like a single copy of a state machine.
type Specification struct {
	New func() rsm.StateMachine
	// Quoted specifies that the history contains commands and responses as Go string literals, as in a script.
	Quoted bool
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
	response = s.respond(m, command)
	next = string(m.Snapshot())
	if next != state && s.Updated != nil {
		s.Updated(command)
	}
	return next, response
}

func (s Specification) respond(m rsm.StateMachine, command string) string {
	if !s.Quoted {
		return string(m.Apply([]byte(command)))
	}
	unquoted, err := strconv.Unquote(command)
	if err != nil {
		panic(err) // unreachable, because a script quotes every command
	}
	return strconv.Quote(string(m.Apply([]byte(unquoted))))
}

// textOf returns a command or response as it appears in a history, which must be valid UTF-8.
// Package linearizability decodes the text for a custom model.
func textOf(b []byte) string { return names.EncodeBinary(string(b)) }

// WithTextDefaults returns a generator whose operations have the text of their command and
// response as their default input and output.
func WithTextDefaults(next workload.Operations) workload.Operations {
	return func(r *rand.Rand, number int) workload.Invocation {
		i := next(r, number)
		if i.Input == nil {
			i.Input = linearizability.Command{Text: textOf(i.Command)}
		}
		if i.Output == nil {
			i.Output = func(response []byte) (any, error) { return textOf(response), nil }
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
		i.Input = linearizability.Command{Text: textOf(i.Command)}
		i.Output = func(response []byte) (_ any, err error) {
			if decode != nil {
				_, err = decode(response)
			}
			return textOf(response), err
		}
		return i
	}
}
