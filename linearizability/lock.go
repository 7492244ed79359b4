package linearizability

import "fmt"

// Lock returns a model of an initially free lock that supports Acquire and Release. Record a client
// that waits for the lock as a single long-running Acquire. Each key is a separate lock.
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

// applyToLock applies an input to a lock, whose state is the current owner, or nil if the lock is
// free.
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
	return fmt.Errorf("op: the lock model does not support %s", op.Input.op())
}

// removableFromLock marks the operations that returned false, since they left the lock unchanged.
func removableFromLock(h History) []bool {
	removable := make([]bool, len(h))
	for i, op := range h {
		removable[i] = op.Outcome == OutcomeOK && op.Output == false
	}
	return removable
}
