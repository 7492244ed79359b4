package linearizability

import "fmt"

// Command is an input for a model of your own: the request as text. The answer is a
// string. See [Own].
type Command struct{ Text string }

func (Command) op() string       { return "command" }
func (c Command) String() string { return c.Text }

// Own returns a model of your own service as a sequential program. It needs the initial
// state and a function that returns the next state and the answer to a command. Each
// key is a separate object.
//
// The function apply is called in any order and repeatedly. Its result must depend only
// on its arguments. It must accept every command in every state: if a command is
// impossible, the answer says so, and the state doesn't change. reads reports whether a
// command never changes the state, so that irrelevant operations can be removed from
// the core of a violation. It may be nil.
//
// Porcupine checks these histories with a search. It may take very long if many
// operations are concurrent or have unknown outcomes. A few clients that wait for their
// answers are enough to show a bug.
func Own[S comparable](name string, initial S, apply func(state S, command string) (next S, answer string), reads func(command string) bool) Model {
	return Model{
		name:        name,
		userDefined: true,
		initial:     initial,
		apply: func(state any, in Input) (next, answer any) {
			return apply(state.(S), in.(Command).Text)
		},
		accepts: func(op Operation) error {
			if _, isCommand := op.Input.(Command); !isCommand {
				return fmt.Errorf("op: a %s accepts only commands, not %s", name, op.Input.op())
			}
			return nil
		},
		units: separateUnits(func(h History) []bool {
			removable := make([]bool, len(h))
			for i, op := range h {
				removable[i] = reads != nil && reads(op.Input.(Command).Text)
			}
			return removable
		}),
		canonicalInputs: History.inputs,
	}
}
