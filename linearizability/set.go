package linearizability

import "fmt"

// Set is a model of an initially empty set of strings, with the inputs Insert, Remove
// and Contains. Each key is a separate set. Each value is checked separately, because
// no operation concerns two values.
func Set() Model {
	return Model{
		name:            "set",
		objects:         func(in Input) string { value, _ := text(in); return value },
		initial:         false,
		apply:           applyToSet,
		accepts:         acceptedBySet,
		units:           separateUnits(removableFromSet),
		canonicalInputs: History.inputs,
	}
}

// applyToSet has as its state whether one value is in the set.
func applyToSet(state any, in Input) (next, answer any) {
	there := state.(bool)
	switch in.(type) {
	case Insert:
		return true, !there
	case Remove:
		return false, there
	case Contains:
		return there, there
	}
	panic(fmt.Sprintf("set: unexpected input %T", in))
}

func acceptedBySet(op Operation) error {
	switch op.Input.(type) {
	case Insert, Remove, Contains:
		return nil
	}
	return fmt.Errorf("op: a set has no %s", op.Input.op())
}

// removableFromSet marks Contains and all operations whose answer shows that they
// changed nothing.
func removableFromSet(h History) []bool {
	removable := make([]bool, len(h))
	for i, op := range h {
		_, asks := op.Input.(Contains)
		removable[i] = asks || op.Outcome == OutcomeOK && op.Output == false
	}
	return removable
}
