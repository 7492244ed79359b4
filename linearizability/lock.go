package linearizability

import "fmt"

// Lock is a model of an initially free lock, with the inputs Acquire and Release. If a
// client waits for a lock, its Acquire takes a long time to return. Each key is a
// separate lock.
func Lock() Model {
	return Model{
		name:            "lock",
		initial:         nil,
		apply:           applyToLock,
		accepts:         acceptedByLock,
		units:           separateUnits(removableFromLock),
		canonicalInputs: History.inputs,
	}
}

// applyToLock has the owner as its state, or nil.
func applyToLock(owner any, in Input) (next, answer any) {
	switch in := in.(type) {
	case Acquire:
		if owner == nil {
			return in.Owner, true
		}
		return owner, false
	case Release:
		if owner == in.Owner {
			return nil, true
		}
		return owner, false
	}
	panic(fmt.Sprintf("lock: unexpected input %T", in))
}

func acceptedByLock(op Operation) error {
	switch op.Input.(type) {
	case Acquire, Release:
		return nil
	}
	return fmt.Errorf("op: a lock has no %s", op.Input.op())
}

// removableFromLock marks operations whose answer shows that they changed nothing.
func removableFromLock(h History) []bool {
	removable := make([]bool, len(h))
	for i, op := range h {
		removable[i] = op.Outcome == OutcomeOK && op.Output == false
	}
	return removable
}
