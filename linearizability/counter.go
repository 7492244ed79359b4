package linearizability

import (
	"fmt"
	"math/big"
)

// Counter returns a model of an integer counter that starts at zero and supports Read and Add. The
// counter never wraps around, so a response that has overflowed is a violation. Additions with
// unknown outcomes are more expensive to check if they use many different deltas.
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

// wide is a counter value that overflows an int64. It represents low + wraps*2^64.
type wide struct{ low, wraps int64 }

// String returns the value in decimal.
func (w wide) String() string {
	n := big.NewInt(w.wraps)
	return n.Lsh(n, 64).Add(n, big.NewInt(w.low)).String()
}

// plus returns count + delta without overflow. Both count and the result are either an int64 or a
// wide.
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

// minus returns count - delta, the counter's value before an addition. The result is a wide if the
// subtraction overflows, which means that the response to an incr had wrapped around.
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
		return fmt.Errorf("op: the counter model does not support %s", op.Input.op())
	}
	if _, isCount := op.Output.(int64); op.Outcome == OutcomeOK && !isCount {
		return fmt.Errorf("out: a counter must return an integer, not %s", formatValue(op.Output))
	}
	return nil
}

// removableReads marks every read as removable. Reads leave the state unchanged, so a linearization
// remains valid without them, and a read with an unknown outcome fits anywhere. Additions and
// appends cannot be removed, because they affect all later responses.
func removableReads(h History) []bool {
	removable := make([]bool, len(h))
	for i, op := range h {
		_, removable[i] = op.Input.(Read)
	}
	return removable
}
