package linearizability

import "fmt"

// Queue returns a model of an initially empty FIFO queue that supports Enqueue and Dequeue. Each
// key is a separate queue. If no value is enqueued twice, the history can be checked without a
// search.
func Queue() Model {
	return Model{
		name:            "queue",
		initial:         texts(""),
		apply:           applyToQueue,
		accepts:         acceptedByQueue,
		units:           unitsOfQueue,
		canonicalInputs: History.inputs,
		monitor:         queueMonitor,
		machine:         queueMachine,
	}
}

func applyToQueue(state any, in Input) (next, answer any) {
	queue := state.(texts)
	switch in := in.(type) {
	case Enqueue:
		return queue.append(in.Value), nil
	case Dequeue:
		if queue == "" {
			return queue, nil
		}
		first, rest := queue.first()
		return rest, first
	}
	panic(fmt.Sprintf("queue: unexpected input %T", in))
}

// queueMachine returns a mutable implementation of the queue, which avoids copying the immutable
// state at each step.
func queueMachine() func(Input) any {
	var values []string
	return func(in Input) any {
		switch in := in.(type) {
		case Enqueue:
			values = append(values, in.Value)
		case Dequeue:
			if len(values) > 0 {
				first := values[0]
				values = values[1:]
				return first
			}
		}
		return nil
	}
}

func acceptedByQueue(op Operation) error {
	switch op.Input.(type) {
	case Enqueue, Dequeue:
		return nil
	}
	return fmt.Errorf("op: the queue model does not support %s", op.Input.op())
}

// unitsOfQueue groups the operations of a queue history into units that the shrinker may remove;
// see Model.units. It creates one unit for all the operations on each value, one for each empty
// response, and one for each redundant dequeue with an unknown outcome.
//
// Removing a value is sound, because the queue still returns the other values in the same order,
// and is still empty whenever it was empty before. A dequeue with an unknown outcome that took the
// removed value simply never takes effect. The number of such dequeues that take effect is at most
// the number of remaining values not known to have been dequeued. No client saw their responses, so
// we can assume that the earliest dequeues take effect, and remove the rest. Finally, a unit that
// contains only unknown outcomes may never have taken effect, so a linearization without the unit
// is also valid with it.
func unitsOfQueue(h History) []int32 {
	units := make([]int32, len(h))
	ofValue := make(map[string]int32)
	left := make(map[string]int) // for each value, the number of enqueues minus the number of known dequeues
	var open []int
	for i, op := range h {
		var value string
		switch in := op.Input.(type) {
		case Enqueue:
			value = in.Value
			left[value]++
		case Dequeue:
			if op.Outcome != OutcomeOK {
				open = append(open, i)
				continue
			}
			if op.Output == nil {
				units[i] = int32(i + 1)
				continue
			}
			value = op.Output.(string)
			left[value]--
		}
		if ofValue[value] == 0 {
			ofValue[value] = int32(i + 1)
		}
		units[i] = ofValue[value]
	}
	needed := 0
	for _, n := range left {
		needed += max(n, 0)
	}
	h.sortIndexesByCall(open)
	for _, i := range open[min(needed, len(open)):] {
		units[i] = int32(i + 1)
	}
	return units
}
