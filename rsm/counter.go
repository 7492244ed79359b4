package rsm

import (
	"encoding/binary"
	"errors"
)

// Counter is a state machine that holds a single integer.
type Counter struct {
	value int64
}

// NewCounter returns a counter whose value is zero.
func NewCounter() *Counter { return &Counter{} }

// CounterResult is the decoded result of a [Counter] command.
type CounterResult struct {
	Value int64 // the counter's value before the command was applied
}

// A counter command is an operation byte, followed by the delta for operationAdd.
const (
	operationReadCounter byte = iota + 1
	operationAdd
)

// resultCounted is the first byte of a successful result, and is followed by the counter's value.
const resultCounted byte = 1

var errCounter = errors.New("counter: malformed snapshot")

// ReadCounter returns a command that reads the counter.
func ReadCounter() []byte { return []byte{operationReadCounter} }

// Add returns a command that adds delta to the counter and returns the previous value
// (fetch-and-add). The counter wraps around on overflow.
func Add(delta int64) []byte { return binary.AppendVarint([]byte{operationAdd}, delta) }

// DecodeCounterResult decodes the result of a [Counter] command. It returns ErrMalformed if the
// state machine could not decode the command.
func DecodeCounterResult(encoded []byte) (CounterResult, error) {
	if len(encoded) == 1 && encoded[0] == resultMalformed {
		return CounterResult{}, ErrMalformed
	}
	if len(encoded) == 0 || encoded[0] != resultCounted {
		return CounterResult{}, errResult
	}
	value, ok := decodeInteger(encoded[1:])
	if !ok {
		return CounterResult{}, errResult
	}
	return CounterResult{Value: value}, nil
}

// Apply implements StateMachine.
func (c *Counter) Apply(command []byte) []byte {
	if len(command) == 0 {
		return malformed
	}
	before, delta := c.value, int64(0)
	switch operation, arguments := command[0], command[1:]; operation {
	case operationReadCounter:
		if len(arguments) > 0 {
			return malformed
		}
	case operationAdd:
		var ok bool
		if delta, ok = decodeInteger(arguments); !ok {
			return malformed
		}
	default:
		return malformed
	}
	c.value += delta
	return binary.AppendVarint([]byte{resultCounted}, before)
}

// Read implements StateMachine.
func (c *Counter) Read(command []byte) []byte {
	if len(command) != 1 || command[0] != operationReadCounter {
		return malformed
	}
	return c.Apply(command)
}

// Snapshot implements StateMachine.
func (c *Counter) Snapshot() []byte { return binary.AppendVarint(nil, c.value) }

// Restore implements StateMachine.
func (c *Counter) Restore(snapshot []byte) error {
	value, ok := decodeInteger(snapshot)
	if !ok {
		return errCounter
	}
	c.value = value
	return nil
}

// decodeInteger decodes a signed varint, and reports whether it is valid and occupies all of b.
func decodeInteger(b []byte) (int64, bool) {
	n, width := binary.Varint(b)
	return n, width > 0 && width == len(b)
}
