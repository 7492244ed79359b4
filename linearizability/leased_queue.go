package linearizability

import (
	"fmt"
	"slices"
)

// LeasedQueue is a model of an initially empty queue whose values are received, held
// under a lease, and acknowledged. Its inputs are Enqueue, Receive, Acknowledge and
// Expire. A value whose lease expires returns to its old place. No value is in the
// queue twice: enqueuing a value that is already there changes nothing. Each key is a
// separate queue.
//
// A history must contain an Expire for each delivery whose lease may have expired.
// [CheckDeliveries] checks the duration of leases.
//
// If no value is enqueued twice, most histories need no search. It helps if the history lists the
// enqueues in the order of the queue, and the operations on each value in the order of their effects.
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

// noUnits is for models in which the only sound reduction is to keep only the past.
func noUnits(h History) []int32 { return make([]int32, len(h)) }

// leased is the state: the values in the order of their places, each after a mark that
// says whether it is held.
type leased texts

const (
	markFree = "-"
	markHeld = "+"
)

// String returns the state for people to read. Held values are marked with "+".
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

// replace replaces an entry, or removes it if by is empty.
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

// leasedMachine is a mutable leased queue. The immutable texts would be copied at each step.
func leasedMachine() func(Input) any {
	var values []string // by place
	var free []int      // positions, sorted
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
	return fmt.Errorf("op: a leased queue has no %s", op.Input.op())
}
