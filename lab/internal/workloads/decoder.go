package workloads

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"

	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

// Decoder translates the raw commands that a script sends to a built-in state machine into the
// operations of the corresponding model.
type Decoder struct {
	Model linearizability.Model

	empty  rsm.StateMachine // in the model's initial state
	input  func(command []byte) (key string, input linearizability.Input)
	output func(input linearizability.Input, result []byte) (any, error)
}

// DecoderFor returns the decoder for a key-value store or a counter, and nil for other machines.
func DecoderFor(machine rsm.StateMachine) *Decoder {
	switch machine.(type) {
	case *rsm.KeyValue:
		return &Decoder{linearizability.KeyValue(), rsm.NewKeyValue(), keyValueInput, keyValueOutput}
	case *rsm.Counter:
		return &Decoder{linearizability.Counter(), rsm.NewCounter(), counterInput, counterOutput}
	}
	return nil
}

// Decode converts an operation whose input and output are a command and its result, as encoded by
// names.EncodeBinary. It returns false if either is malformed.
func (d *Decoder) Decode(op linearizability.Operation) (linearizability.Operation, bool) {
	raw, _ := op.Input.(linearizability.Command)
	op.Key, op.Input = d.input([]byte(names.DecodeBinary(raw.Text)))
	if op.Input == nil || op.Outcome != linearizability.OutcomeOK {
		return op, op.Input != nil
	}
	result, _ := op.Output.(string)
	var err error
	op.Output, err = d.output(op.Input, []byte(names.DecodeBinary(result)))
	return op, err == nil
}

// Covers reports whether the model can check a raw history that starts in the given state. The
// models start empty, have no malformed commands, and do not let a counter wrap around.
func (d *Decoder) Covers(initial rsm.StateMachine, h linearizability.History) bool {
	added := 0.0
	for _, raw := range h {
		op, ok := d.Decode(raw)
		if !ok {
			return false
		}
		if add, ok := op.Input.(linearizability.Add); ok {
			added += math.Abs(float64(add.Delta))
		}
	}
	return added < math.MaxInt64/2 && bytes.Equal(initial.Snapshot(), d.empty.Snapshot())
}

// keyValueInput returns the key and the input of a command. The input is nil if the command is
// malformed. Package rsm does not export its operation codes, so we compare encodings.
func keyValueInput(command []byte) (key string, input linearizability.Input) {
	var arguments [3]string
	rest := command[min(1, len(command)):]
	for i := range arguments {
		length, n := binary.Uvarint(rest)
		if n <= 0 || length > uint64(len(rest)-n) {
			break
		}
		arguments[i], rest = string(rest[n:][:length]), rest[n:][length:]
	}
	key, first, second := arguments[0], arguments[1], arguments[2]
	switch {
	case bytes.Equal(command, rsm.Get(key)):
		input = linearizability.Read{}
	case bytes.Equal(command, rsm.Put(key, first)):
		input = linearizability.Write{Value: names.EscapeBinary(first)}
	case bytes.Equal(command, rsm.PutIfAbsent(key, first)):
		input = linearizability.CompareAndSwap{New: names.EscapeBinary(first)}
	case bytes.Equal(command, rsm.CompareAndSet(key, first, second)):
		input = linearizability.CompareAndSwap{Old: names.EscapeBinary(first), New: names.EscapeBinary(second)}
	}
	return names.EscapeBinary(key), input
}

// These results all decode to the zero KeyValueResult, but each is valid for only one kind of command.
var (
	written = rsm.NewKeyValue().Apply(rsm.Put("key", "value"))
	absent  = rsm.NewKeyValue().Apply(rsm.Get("key"))
	kept    = rsm.NewKeyValue().Apply(rsm.CompareAndSet("key", "old", "new"))
)

// keyValueOutput returns the output that a result represents. It returns an error if the result
// belongs to another kind of command, because the model would not notice the difference.
func keyValueOutput(input linearizability.Input, encoded []byte) (any, error) {
	result, err := rsm.DecodeKeyValueResult(encoded)
	if err != nil {
		return nil, err
	}
	switch input.(type) {
	case linearizability.Write:
		if bytes.Equal(encoded, written) {
			return nil, nil
		}
	case linearizability.CompareAndSwap:
		if result.Swapped || bytes.Equal(encoded, kept) {
			return result.Swapped, nil
		}
	case linearizability.Read:
		if result.Found {
			return names.EscapeBinary(result.Value), nil
		}
		if bytes.Equal(encoded, absent) {
			return nil, nil
		}
	}
	return nil, errors.New("the result belongs to another kind of command")
}

// counterInput is like keyValueInput, for a counter.
func counterInput(command []byte) (key string, input linearizability.Input) {
	delta, _ := binary.Varint(command[min(1, len(command)):])
	switch {
	case bytes.Equal(command, rsm.ReadCounter()):
		input = linearizability.Read{}
	case bytes.Equal(command, rsm.Add(delta)):
		input = linearizability.Add{Delta: delta}
	}
	return "", input
}

func counterOutput(_ linearizability.Input, result []byte) (any, error) { return decodeCounter(result) }
