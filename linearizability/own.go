package linearizability

import (
	"fmt"
	"unicode/utf8"

	"quorumlab/internal/text/names"
)

// Command is the input type for custom models; see [Own]. Text holds the request, and the response
// is a string. A history contains binary data in the hexadecimal form binary(00ff), but the model
// receives and returns the original bytes.
type Command struct{ Text string }

func (Command) op() string       { return "command" }
func (c Command) String() string { return c.Text }

// Own returns a custom model, defined by an initial state and a transition function that returns
// the next state and the response to a command. Each key is a separate object.
//
// The checker calls apply repeatedly and in any order, so it must be a pure function. It must also
// accept every command in every state: for an impossible command, return an error response and
// leave the state unchanged. The optional reads function reports whether a command is read-only,
// which speeds up the search, and allows irrelevant operations to be removed from the core of a
// violation.
//
// Custom models are checked by a Porcupine search, which can be very slow if many operations are
// concurrent or have unknown outcomes. A few clients that wait for their responses are enough to
// expose a bug.
func Own[S comparable](
	name string,
	initial S,
	apply func(state S, command string) (next S, answer string),
	reads func(command string) bool,
) Model {
	var isRead func(Input) bool
	if reads != nil {
		isRead = func(in Input) bool { return reads(names.DecodeBinary(in.(Command).Text)) }
	}
	return Model{
		name:        name,
		userDefined: true,
		isRead:      isRead,
		initial:     initial,
		apply: func(state any, in Input) (next, answer any) {
			after, response := apply(state.(S), names.DecodeBinary(in.(Command).Text))
			if !utf8.ValidString(response) { // a report may suggest this response, so it must be valid in a history
				response = names.EncodeBinary(response)
			}
			return after, response
		},
		accepts: func(op Operation) error {
			if _, isCommand := op.Input.(Command); !isCommand {
				return fmt.Errorf("op: the %s model accepts only commands, not %s", name, op.Input.op())
			}
			return nil
		},
		units: separateUnits(func(h History) []bool {
			removable := make([]bool, len(h))
			for i, op := range h {
				removable[i] = isRead != nil && isRead(op.Input)
			}
			return removable
		}),
		canonicalInputs: History.inputs,
	}
}
