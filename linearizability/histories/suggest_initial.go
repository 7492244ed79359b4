package histories

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"

	"quorumlab/linearizability"
)

// The functions in this file guess initial states. They never suggest a state that the history's
// own operations could explain, for example through a failed write that took effect or an addition
// that was applied twice. Those are bugs in the service, and an initial state would hide them.

// keyValue is a key together with one of its values.
type keyValue struct {
	key   string
	value any
}

// writes indexes the call times of the operations that write each value.
type writes struct {
	possible map[keyValue]int64 // earliest call among the writes that may have taken effect
	rejected map[keyValue]int64 // earliest call among the writes that the service rejected
	byValue  map[any][]int64    // call times of all writes of each value, across all keys
}

func (f File) writes() writes {
	w := writes{make(map[keyValue]int64), make(map[keyValue]int64), make(map[any][]int64)}
	for _, op := range f.History {
		p := keyValue{key: op.Key}
		switch in := op.Input.(type) {
		case linearizability.Write:
			p.value = in.Value
		case linearizability.CompareAndSwap:
			p.value = in.New
		default:
			continue
		}
		calls := w.possible
		if op.Outcome == linearizability.OutcomeFailed || op.Output == false {
			calls = w.rejected
		}
		if before, known := calls[p]; !known || op.Call < before {
			calls[p] = op.Call
		}
		w.byValue[p.value] = append(w.byValue[p.value], op.Call)
	}
	return w
}

// accountFor reports whether a write in the history, rather than an initial state, could explain
// why a read returned p.value for p.key at time seen. Any write of that value to that key qualifies
// if it was called by then. Two more cases qualify if the value was written only once: a write to
// another key that was called by then, and a later write to the same key. The later write must not
// have been rejected, and its value must not be a typical default such as 0 or "".
func (w writes) accountFor(p keyValue, seen int64) bool {
	possible, isPossible := w.possible[p]
	rejected, isRejected := w.rejected[p]
	anywhere := w.byValue[p.value]
	if isPossible && possible <= seen || isRejected && rejected <= seen {
		return true
	}
	return len(anywhere) == 1 && (anywhere[0] <= seen || isPossible && !isZero(p.value))
}

func isZero(value any) bool {
	return slices.Contains([]any{int64(0), "0", "", false}, value)
}

// seenValue returns the register value that op observed, or nil if it observed none.
func seenValue(op linearizability.Operation) any {
	if op.Outcome != linearizability.OutcomeOK {
		return nil
	}
	switch in := op.Input.(type) {
	case linearizability.Read:
		return op.Output
	case linearizability.CompareAndSwap:
		if op.Output == true {
			return in.Old
		}
	}
	return nil
}

// unwritten returns, for each key, the first value that was observed before any write of that value
// was called. It omits the keys for which a failed write, a concurrent write or a write to another
// key explains the value, and returns the number of those keys.
func (f File) unwritten() (states map[string]any, accounted int) {
	w := f.writes()
	first := make(map[string]linearizability.Operation)
	for _, op := range f.History {
		value := seenValue(op)
		if call, isWritten := w.possible[keyValue{op.Key, value}]; value == nil || isWritten && call < op.Call {
			continue
		}
		if before, known := first[op.Key]; !known || op.Return < before.Return {
			first[op.Key] = op
		}
	}
	states = make(map[string]any)
	for key, op := range first {
		value := seenValue(op)
		if w.accountFor(keyValue{key, value}, op.Return) {
			accounted++
			continue
		}
		if n, isNumber := value.(int64); isNumber {
			value = number(n)
		}
		states[key] = value
	}
	return states, accounted
}

func number(n int64) json.Number { return json.Number(strconv.FormatInt(n, 10)) }

// start is the first observed value of a counter, or the lowest observed offset of a log.
type start struct {
	value     int64
	operation int // index of the operation that observed the value
}

// firstCounts guesses each counter's initial state from the first value that it reported. It omits
// the counters whose first value the recorded additions could explain, and returns how many of
// those values were non-zero.
func (f File) firstCounts() (states map[string]any, accounted int) {
	starts := make(map[string]start)
	for i, op := range f.History {
		count, known := op.Output.(int64)
		if before, any := starts[op.Key]; known && (!any || op.Return < f.History[before.operation].Return) {
			starts[op.Key] = start{count, i}
		}
	}
	return f.unaccounted(starts, func(op linearizability.Operation) float64 {
		add, _ := op.Input.(linearizability.Add)
		return math.Abs(float64(add.Delta))
	})
}

// firstOffsets guesses each log's first offset from the lowest offset that clients saw. It omits
// the logs for which the recorded sends could explain that offset, and returns how many of those
// offsets were non-zero.
func (f File) firstOffsets() (states map[string]any, accounted int) {
	starts := make(map[string]start)
	for i, op := range f.History {
		for _, offset := range offsetsOf(op) {
			if before, any := starts[op.Key]; offset < math.MaxInt64 && (!any || offset < before.value) {
				starts[op.Key] = start{max(offset, 0), i}
			}
		}
	}
	return f.unaccounted(starts, func(op linearizability.Operation) float64 {
		if _, sends := op.Input.(linearizability.Send); sends && op.Output == nil {
			return 1
		}
		return 0
	})
}

// offsetsOf returns the log offsets that appear in op, or nil if op did not succeed.
func offsetsOf(op linearizability.Operation) (offsets []int64) {
	if op.Outcome != linearizability.OutcomeOK {
		return nil
	}
	switch in := op.Input.(type) {
	case linearizability.Send:
		if offset, known := op.Output.(int64); known {
			offsets = append(offsets, offset)
		}
	case linearizability.Poll:
		offsets = append(offsets, in.Offset)
	case linearizability.Consume:
		for _, record := range op.Output.(linearizability.Records).List() {
			offsets = append(offsets, record.Offset)
		}
	}
	return offsets
}

// unaccounted finds the counters or logs that apparently did not start at 0, and returns their
// first observed values. A value qualifies if the preceding operations could not have reached it,
// even by taking effect twice each. The second result counts the non-zero values that they could
// have reached.
func (f File) unaccounted(starts map[string]start, effect func(linearizability.Operation) float64) (states map[string]any, accounted int) {
	reach := make(map[string]float64)
	for i, op := range f.History {
		if s, known := starts[op.Key]; known && i != s.operation && op.Call <= f.History[s.operation].Return {
			reach[op.Key] += 2 * effect(op)
		}
	}
	states = make(map[string]any)
	for key, s := range starts {
		switch {
		case s.value == 0:
		case math.Abs(float64(s.value)) <= reach[key]:
			accounted++
		default:
			states[key] = number(s.value)
		}
	}
	return states, accounted
}
