package linearizability

import "fmt"

// Text returns a model of an initially empty string that supports Read, Write and Append. Each key
// is a separate string. This matches the key-value service used in many courses, in which a key
// that was never written reads as "".
func Text() Model {
	return Model{
		name:            "text",
		initial:         "",
		apply:           applyToText,
		accepts:         acceptedByText,
		units:           separateUnits(removableReads),
		canonicalInputs: History.inputs,
	}
}

func applyToText(state any, in Input) (next, answer any) {
	before := state.(string)
	switch in := in.(type) {
	case Read:
		return before, before
	case Write:
		return in.Value, nil
	case Append:
		return before + in.Value, before
	}
	panic(fmt.Sprintf("text: unexpected input %T", in))
}

func acceptedByText(op Operation) error {
	var value any
	field := "out"
	switch in := op.Input.(type) {
	case Append:
		return nil
	case Read:
		value = op.Output
		if op.Outcome != OutcomeOK {
			return nil
		}
	case Write:
		field, value = "in", in.Value
	default:
		return fmt.Errorf("op: the text model does not support %s", op.Input.op())
	}
	if _, isText := value.(string); !isText {
		return fmt.Errorf(`%s: %s is not a string; use "" for a missing value`, field, formatValue(value))
	}
	return nil
}
