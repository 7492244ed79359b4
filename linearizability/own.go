package linearizability

import "fmt"

// Command is the input type for custom models; see [Own]. Text holds the request, and the response
// is a string.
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
		isRead = func(in Input) bool { return reads(in.(Command).Text) }
	}
	return Model{
		name:        name,
		userDefined: true,
		isRead:      isRead,
		initial:     initial,
		apply: func(state any, in Input) (next, answer any) {
			return apply(state.(S), in.(Command).Text)
		},
		accepts: func(op Operation) error {
			if _, isCommand := op.Input.(Command); !isCommand {
				return fmt.Errorf("op: the %s model accepts only commands, not %s", name, op.Input.op())
			}
			return nil
		},
		units:           readUnits(isRead),
		canonicalInputs: History.inputs,
	}
}

// readUnits returns a Model.units function that lets the shrinker remove any declared read. The
// isRead function may be nil.
func readUnits(isRead func(Input) bool) func(History) []int32 {
	return separateUnits(func(h History) []bool {
		removable := make([]bool, len(h))
		for i, op := range h {
			removable[i] = isRead != nil && isRead(op.Input)
		}
		return removable
	})
}

// WithEncoding exists for package lab, which encodes binary data because a history must be valid
// UTF-8. It returns a copy of a custom model that passes each command through decode, and each of
// the model's responses through encode. Other models are returned unchanged.
func (m Model) WithEncoding(decode, encode func(string) string) Model {
	if !m.userDefined {
		return m
	}
	decoded := func(in Input) Input { return Command{decode(in.(Command).Text)} }
	adapted := m
	adapted.apply = func(state any, in Input) (next, answer any) {
		next, answer = m.apply(state, decoded(in))
		return next, encode(answer.(string))
	}
	if m.isRead != nil {
		adapted.isRead = func(in Input) bool { return m.isRead(decoded(in)) }
		adapted.units = readUnits(adapted.isRead)
	}
	return adapted
}
