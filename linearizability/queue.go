package linearizability

import "fmt"

// Queue is a model of an initially empty first-in-first-out queue, with the inputs
// Enqueue and Dequeue. Each key is a separate queue. If no value is enqueued twice, the
// check needs no search.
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

// queueMachine is a mutable queue. The immutable texts would be copied at each step.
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
	return fmt.Errorf("op: a queue has no %s", op.Input.op())
}

// unitsOfQueue creates a unit for each value with all operations that show it, for each
// empty answer, and for each unnecessary dequeue with unknown outcome.
//
// Removing values is sound. Without some of its values, a queue returns the others in
// the same order, and is empty whenever it was empty before. A dequeue with unknown
// outcome that took a removed value never happens. At most as many of these dequeues
// happen as there are remaining values that are not known to be dequeued. No client saw
// their answers, so we can assume that the first ones by call happen, and all later
// ones can be removed. A unit that contains only unknown outcomes may never have
// happened, so a linearization without it is also one with it.
func unitsOfQueue(h History) []int32 {
	units := make([]int32, len(h))
	ofValue := make(map[string]int32)
	left := make(map[string]int) // how often a value was enqueued but not known to be dequeued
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
