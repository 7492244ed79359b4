package mq

import (
	"slices"

	"quorumlab/rsm"
)

// valueRun is the encoding of a run of consecutive values. Each run is one piece of a snapshot.
type valueRun struct {
	encoded []byte
	length  int // number of values
}

// valuesPerRun is the average number of values in a run.
const valuesPerRun = 64

// newValue returns a new storedValue. A hash of the name determines whether the value starts a run,
// so that inserting a value does not shift the boundaries of other runs.
func newValue(name string, value []byte) *storedValue {
	return &storedValue{name: name, value: value, startsRun: rsm.HashBytes(0, []byte(name))%valuesPerRun == 0}
}

// isLong reports whether v is large enough to need a separate run. In a shared run, every change to
// a neighbour would copy and rewrite v, while published messages kept the old copies in memory.
func (v *storedValue) isLong() bool { return len(v.value) >= 128<<10 }

// valuePieces returns the encoded values, one piece per run. It reuses the encoding of any run that
// has not changed since the last call.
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
	if len(values) > 1 { // drop the excess capacity left by repeated appends
		run.encoded = slices.Clone(run.encoded)
	}
	r := reader{rest: run.encoded}
	for _, v := range values { // point the values into the run so that they are stored only once
		r.bytes()
		v.value, v.run = r.bytes(), run
	}
	return run.encoded
}
