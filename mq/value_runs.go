package mq

import (
	"slices"

	"quorumlab/rsm"
)

// valueRun is the snapshot encoding of a group of stored values that are adjacent in name order.
// Only the groups that have changed are encoded again for the next snapshot.
type valueRun struct {
	encoded []byte
	length  int // number of values
}

// valuesPerRun is the average number of stored values that are encoded together in a snapshot.
const valuesPerRun = 64

// newValue returns a new storedValue. Snapshots encode adjacent values in groups, and a hash of the
// name determines whether this value starts a new group, so that inserting a value does not shift
// the boundaries of other groups.
func newValue(name string, value []byte) *storedValue {
	return &storedValue{name: name, value: value, startsRun: rsm.HashBytes(0, []byte(name))%valuesPerRun == 0}
}

// isLong reports whether v is large enough to be encoded on its own in a snapshot. If it were
// grouped with other values, every change to those values would copy and rewrite v, while published
// messages kept the old copies in memory.
func (v *storedValue) isLong() bool { return len(v.value) >= 128<<10 }

// valuePieces encodes the stored values for a snapshot, and returns one slice for each group of
// adjacent values. It reuses the encoding of any group that has not changed since the last call.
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
	for _, v := range values { // make each value alias the encoding, so that it is stored only once
		r.bytes()
		v.value, v.run = r.bytes(), run
	}
	return run.encoded
}
