package linearizability

import "fmt"

// Register is a model of one value, initially nil, with the inputs Read, Write and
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

// KeyValue is a model with one register per key. Each operation concerns one key, and
// each key is checked separately.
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
	return fmt.Errorf("op: a register has no %s", op.Input.op())
}
