package linearizability

import "fmt"

// Log returns a model of an append-only log that supports Send and Poll. Each key is a separate
// log, such as a Kafka partition. If no value is sent twice, the history can be checked without a
// search.
func Log() Model {
	return Model{
		name:            "log",
		initial:         logState{},
		apply:           applyToLog,
		accepts:         acceptedByLog,
		units:           separateUnits(removableFromLog),
		canonicalInputs: History.inputs,
		monitor:         logMonitor,
		machine:         logMachine,
	}
}

type logState struct {
	length int64
	values texts
}

// String returns the state in human-readable form.
func (s logState) String() string { return s.values.String() }

func applyToLog(state any, in Input) (next, answer any) {
	log := state.(logState)
	switch in := in.(type) {
	case Send:
		return logState{log.length + 1, log.values.append(in.Value)}, log.length
	case Poll:
		if in.Offset >= log.length {
			return log, nil
		}
		value, rest := log.values.first()
		for range in.Offset {
			value, rest = rest.first()
		}
		return log, value
	}
	panic(fmt.Sprintf("log: unexpected input %T", in))
}

// logMachine returns a mutable implementation of the log, which avoids copying the immutable state
// at each step.
func logMachine() func(Input) any {
	// Store the values in chunks, because a single slice would be copied repeatedly as it grew.
	const chunk = 1 << 10
	var chunks [][]string
	length := int64(0)
	return func(in Input) any {
		switch in := in.(type) {
		case Send:
			if length%chunk == 0 {
				chunks = append(chunks, make([]string, 0, chunk))
			}
			last := &chunks[len(chunks)-1]
			*last = append(*last, in.Value)
			length++
			return length - 1
		case Poll:
			if in.Offset < length {
				return chunks[in.Offset/chunk][in.Offset%chunk]
			}
		}
		return nil
	}
}

func acceptedByLog(op Operation) error {
	switch op.Input.(type) {
	case Send, Poll, Consume:
		return nil
	}
	return fmt.Errorf("op: the log model does not support %s", op.Input.op())
}

// removableFromLog marks every poll as removable, since polls leave the log unchanged. Sends cannot
// be removed, because they affect all later offsets.
func removableFromLog(h History) []bool {
	removable := make([]bool, len(h))
	for i, op := range h {
		_, removable[i] = op.Input.(Poll)
	}
	return removable
}
