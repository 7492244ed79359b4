package histories

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"

	"quorumlab/linearizability"
)

// These functions guess initial states. They leave out a state that operations of the history
// can account for, such as a failed write that took effect or an addition that counted twice.
// That would be a bug of the service, and an initial state would hide it.

// keyValue is a value of a key.
type keyValue struct {
	key   string
	value any
}

// writes has the first call of the operations that write each value.
type writes struct {
	possible map[keyValue]int64 // those that may have taken effect
	rejected map[keyValue]int64 // those that the service said had not
	byValue  map[any][]int64    // all calls, on any key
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

// accountFor reports whether a value that was seen at a time may come from a write. A write
// to another key counts only if no other write has that value. So does a later write to the same
// key, unless the value is one with which stores usually begin.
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

// seenValue returns the value that an operation found in a register, or nil.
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

// unwritten returns for each key the first value that was seen before any write of it was
// called. It also returns the number of keys where a failed write, an overlapping one or one to
// another key accounts for that value.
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

// start is the first count of a counter, or the lowest offset of a log.
type start struct {
	value     int64
	operation int // that returned it
}

// firstCounts returns the answer that each counter gave first, like unwritten.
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

// firstOffsets returns the lowest offset of each log, like unwritten.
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

// offsetsOf returns the offsets in an answered operation on a log.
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

// unaccounted returns the starts that the operations before them can't reach from 0, not even if
// each has its effect twice. It counts the others, except those that are 0.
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
