package linearizability

import (
	"fmt"
	"slices"
)

// LeasedQueue returns a model of an initially empty queue in which a received value is held under a
// lease until it is acknowledged. It supports Enqueue, Receive, Acknowledge and Expire. When a
// lease expires, the value returns to its original position. Enqueuing a value that is already in
// the queue has no effect. Each key is a separate queue.
//
// The history must contain an Expire for each delivery whose lease may have expired. Use
// [CheckDeliveries] to check lease durations.
//
// If no value is enqueued twice, most histories can be checked without a search. This works best if
// the history lists the enqueues in queue order, and the operations on each value in the order in
// which they took effect.
func LeasedQueue() Model {
	return Model{
		name:            "leased queue",
		initial:         leased(""),
		apply:           applyToLeasedQueue,
		accepts:         acceptedByLeasedQueue,
		units:           noUnits,
		canonicalInputs: History.inputs,
		monitor:         leasedMonitor,
		machine:         leasedMachine,
	}
}

// noUnits marks no operation as removable. It is for models whose histories can be shrunk only by
// truncation.
func noUnits(h History) []int32 { return make([]int32, len(h)) }

// leased is the state of a leased queue: its values in queue order, each prefixed with markFree or
// markHeld.
type leased texts

const (
	markFree = "-"
	markHeld = "+"
)

// String returns the state in human-readable form. Held values are prefixed with "+".
func (l leased) String() string { return texts(l).String() }

func applyToLeasedQueue(state any, in Input) (next, answer any) {
	queue := state.(leased)
	switch in := in.(type) {
	case Enqueue:
		if queue.has(markFree+in.Value) || queue.has(markHeld+in.Value) {
			return queue, nil
		}
		return leased(texts(queue).append(markFree + in.Value)), nil
	case Receive:
		for rest := texts(queue); rest != ""; {
			var entry string
			entry, rest = rest.first()
			if entry[:1] == markFree {
				return queue.replace(entry, markHeld+entry[1:]), entry[1:]
			}
		}
		return queue, nil
	case Acknowledge:
		held := markHeld + in.Value
		return queue.replace(held, ""), queue.has(held)
	case Expire:
		held := markHeld + in.Value
		return queue.replace(held, markFree+in.Value), queue.has(held)
	}
	panic(fmt.Sprintf("leased queue: unexpected input %T", in))
}

func (l leased) has(entry string) bool {
	for rest := texts(l); rest != ""; {
		var at string
		at, rest = rest.first()
		if at == entry {
			return true
		}
	}
	return false
}

// replace returns the queue with entry replaced by the string by, or removed if by is empty.
func (l leased) replace(entry, by string) leased {
	for rest := texts(l); rest != ""; {
		before := texts(l[:len(l)-len(rest)])
		var at string
		at, rest = rest.first()
		if at != entry {
			continue
		}
		if by != "" {
			before = before.append(by)
		}
		return leased(before + rest)
	}
	return l
}

// leasedMachine returns a mutable implementation of the leased queue, which avoids copying the
// immutable state at each step.
func leasedMachine() func(Input) any {
	var values []string // indexed by queue position
	var free []int      // sorted positions of the unleased values
	positions := make(map[string]int)
	held := make(map[string]bool)
	return func(in Input) any {
		switch in := in.(type) {
		case Enqueue:
			if _, there := positions[in.Value]; !there {
				positions[in.Value] = len(values)
				free = append(free, len(values))
				values = append(values, in.Value)
			}
		case Receive:
			if len(free) > 0 {
				first := values[free[0]]
				free = free[1:]
				held[first] = true
				return first
			}
		case Acknowledge:
			if !held[in.Value] {
				return false
			}
			delete(held, in.Value)
			delete(positions, in.Value)
			return true
		case Expire:
			if !held[in.Value] {
				return false
			}
			delete(held, in.Value)
			at, _ := slices.BinarySearch(free, positions[in.Value])
			free = slices.Insert(free, at, positions[in.Value])
			return true
		}
		return nil
	}
}

func acceptedByLeasedQueue(op Operation) error {
	switch op.Input.(type) {
	case Enqueue, Receive, Acknowledge, Expire:
		return nil
	}
	return fmt.Errorf("op: the leased queue model does not support %s", op.Input.op())
}
