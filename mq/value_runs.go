package mq

import (
	"slices"

	"quorumlab/rsm"
)

// valueRun is the encoding of consecutive values, and a piece of a snapshot.
type valueRun struct {
	encoded []byte
	length  int // number of values
}

// valuesPerRun is the average length of a run.
const valuesPerRun = 64

// newValue returns a value. Its name decides whether it begins a run, so that a new value changes
// only the run in which it is.
func newValue(name string, value []byte) *storedValue {
	return &storedValue{name: name, value: value, startsRun: rsm.HashBytes(0, []byte(name))%valuesPerRun == 0}
}

// isLong reports whether a value has a run of its own. Otherwise, each change of a neighbour would copy it
// and write it again, while messages keep the earlier copies in memory.
func (v *storedValue) isLong() bool { return len(v.value) >= 128<<10 }

// valuePieces returns the encoded values. A run without a change since an earlier call shares its
// memory.
func (m *Machine) valuePieces() (pieces [][]byte) {
	for rest := m.values.list(); len(rest) > 0; {
		n := 1
		for n < len(rest) && !rest[n].startsRun && !rest[n].isLong() && !rest[0].isLong() {
			n++
		}
		pieces = append(pieces, encodeValues(rest[:n]))
		rest = rest[n:]
	}
	return pieces
}

func encodeValues(values []*storedValue) []byte {
	run := values[0].run
	changed := func(v *storedValue) bool { return v.run != run }
	if run != nil && run.length == len(values) && !slices.ContainsFunc(values, changed) {
		return run.encoded
	}
	run = &valueRun{length: len(values)}
	for _, v := range values {
		run.encoded = appendBytes(appendBytes(run.encoded, v.name), v.value)
	}
	if len(values) > 1 { // it has grown in steps, and has spare room
		run.encoded = slices.Clone(run.encoded)
	}
	r := reader{rest: run.encoded}
	for _, v := range values { // which are then in memory only once
		r.bytes()
		v.value, v.run = r.bytes(), run
	}
	return run.encoded
}
