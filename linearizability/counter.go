package linearizability

import (
	"fmt"
	"math/big"
)

// Counter is a model of an integer that starts at zero, with the inputs Read and Add.
// It never wraps around: an answer that has wrapped is wrong. Additions
// with unknown outcome are harder to check if they have many different deltas.
func Counter() Model {
	return Model{
		name:            "counter",
		initial:         int64(0),
		apply:           applyToCounter,
		monitor:         counterMonitor,
		accepts:         acceptedByCounter,
		units:           separateUnits(removableReads),
		canonicalInputs: History.inputs,
	}
}

func applyToCounter(count any, in Input) (next, answer any) {
	switch in := in.(type) {
	case Read:
		return count, count
	case Add:
		return plus(count, in.Delta), count
	case increment:
		return plus(count, in.delta), plus(count, in.delta)
	}
	panic(fmt.Sprintf("counter: unexpected input %T", in))
}

// wide is a count that doesn't fit an int64: low + laps * 2^64.
type wide struct{ low, wraps int64 }

// String returns the decimal digits.
func (w wide) String() string {
	n := big.NewInt(w.wraps)
	return n.Lsh(n, 64).Add(n, big.NewInt(w.low)).String()
}

// plus adds to an int64 or a wide.
func plus(count any, delta int64) any {
	w, overflowed := count.(wide)
	if !overflowed {
		w.low = count.(int64)
	}
	sum := w.low + delta
	if delta > 0 && sum < w.low {
		w.wraps++
	} else if delta < 0 && sum > w.low {
		w.wraps--
	}
	if w.wraps == 0 {
		return sum
	}
	return wide{sum, w.wraps}
}

// minus returns the count before an addition. It is a wide if the answer of an incr has wrapped around.
func minus(count, delta int64) any {
	if w, overflowed := plus(count-delta, delta).(wide); overflowed {
		return wide{count - delta, -w.wraps}
	}
	return count - delta
}

func isWide(count any) bool {
	_, is := count.(wide)
	return is
}

func acceptedByCounter(op Operation) error {
	switch op.Input.(type) {
	case Read:
	case Add:
		if op.Output == nil || isWide(op.Output) {
			return nil
		}
	default:
		return fmt.Errorf("op: a counter has no %s", op.Input.op())
	}
	if _, isCount := op.Output.(int64); op.Outcome == OutcomeOK && !isCount {
		return fmt.Errorf("out: a counter returns an integer, not %s", formatValue(op.Output))
	}
	return nil
}

// removableReads marks the reads. They change nothing, so an order of all
// operations is still valid without them. A read with unknown outcome has no answer, so
// it fits anywhere. An addition or append can't be removed, because it affects all later answers.
func removableReads(h History) []bool {
	removable := make([]bool, len(h))
	for i, op := range h {
		_, removable[i] = op.Input.(Read)
	}
	return removable
}
