package linearizability

import "fmt"

// Counter is a model of an int64 that starts at zero, with the inputs Read and Add.
// Overflow wraps around. Additions with unknown outcome are harder to check if they
// have many different deltas.
func Counter() Model {
	return Model{
		name:    "counter",
		initial: int64(0),
		apply:   applyToCounter,
		monitor: counterMonitor,
		accepts: acceptedByCounter,
		units:   separateUnits(removableReads),
		alike:   History.inputs,
	}
}

func applyToCounter(state any, in Input) (next, answer any) {
	count := state.(int64)
	switch in := in.(type) {
	case Read:
		return count, count
	case Add:
		return count + in.Delta, count
	}
	panic(fmt.Sprintf("counter: unexpected input %T", in))
}

func acceptedByCounter(op Operation) error {
	switch op.Input.(type) {
	case Read:
	case Add:
		if op.Output == nil {
			return nil
		}
	default:
		return fmt.Errorf("op: a counter has no %s", op.Input.op())
	}
	if _, isCount := op.Output.(int64); op.Outcome == OutcomeOK && !isCount {
		return fmt.Errorf("out: a counter returns an integer, not %s", formatValue(op.Output))
	}
	return nil
}

// removableReads marks the reads. They change nothing, so an order of all
// operations is still valid without them. A read with unknown outcome has no answer, so
// it fits anywhere. An addition or append can't be removed, because it affects all later answers.
func removableReads(h History) []bool {
	removable := make([]bool, len(h))
	for i, op := range h {
		_, removable[i] = op.Input.(Read)
	}
	return removable
}
