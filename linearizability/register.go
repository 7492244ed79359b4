package linearizability

import "fmt"

// Register returns a model of a single value, initially nil, that supports Read, Write and
// CompareAndSwap. Each key is a separate register.
func Register() Model {
	return Model{
		name:            "register",
		initial:         nil,
		apply:           applyToRegister,
		monitor:         registerMonitor,
		accepts:         acceptedByRegister,
		units:           separateUnits(removableFromRegister),
		registers:       true,
		canonicalInputs: canonicalRegisterInputs,
	}
}

// KeyValue returns a model of a key-value store, with one register per key. Each operation acts on
// a single key, and each key is checked separately. Use the inputs of a [Register], such as [Read] and
// [Write], and set [Operation.Key]. A read of a missing key has a nil Output.
func KeyValue() Model {
	m := Register()
	m.name = "key-value store"
	return m
}

func applyToRegister(state any, in Input) (next, answer any) {
	switch in := in.(type) {
	case Read:
		return state, state
	case Write:
		return in.Value, nil
	case CompareAndSwap:
		if state == in.Old {
			return in.New, true
		}
		return state, false
	}
	panic(fmt.Sprintf("register: unexpected input %T", in))
}

func acceptedByRegister(op Operation) error {
	switch op.Input.(type) {
	case Write, CompareAndSwap:
		return nil
	case Read:
		if op.Outcome != OutcomeOK {
			return nil
		}
		return validateValue("out", op.Output)
	}
	return fmt.Errorf("op: the register model does not support %s", op.Input.op())
}
