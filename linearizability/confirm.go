package linearizability

import (
	"math"
	"slices"

	"github.com/anishathalye/porcupine"
)

// sectionLength is the number of operations that Porcupine verifies at a time. Its memory use is
// quadratic in that number.
const sectionLength = 127

// Confirm exists for package mqjudge. It has Porcupine verify that order, a list of indexes into h,
// is a linearization of h. The order is not trusted, but its rejection proves nothing about h.
//
// Confirm uses only the times and outcomes in h. The apply function stands for the model: it must
// apply operation i to an object, and report whether the result matches the recorded response, if
// there is one. It is called in the given order, and never again after it has returned false.
func Confirm(h History, order []int32, apply func(i int32) (fits bool)) bool {
	return Model{}.confirm(h, order, apply)
}

// confirm implements Confirm. It uses m only to decide whether apply may panic.
//
// An order is a linearization if it contains every successful operation once and no failed
// operation, if it reproduces the responses, and if no operation returned before an earlier one in
// the order was called. Porcupine checks the last two conditions, one section at a time. To cover
// pairs of operations in different sections, each section ends with an extra operation that takes
// place at the first return in any later section.
func (m Model) confirm(h History, order []int32, apply func(i int32) bool) bool {
	if !h.isCoveredBy(order) {
		return false
	}
	returnOf := func(i int32) int64 {
		if h[i].Outcome == OutcomeUnknown {
			return math.MaxInt64
		}
		return h[i].Return
	}
	firstReturn := make([]int64, len(order)+1) // of the operations from each position onwards
	firstReturn[len(order)] = math.MaxInt64
	for position, i := range slices.Backward(order) {
		firstReturn[position] = min(returnOf(i), firstReturn[position+1])
	}
	operations := make([]porcupine.Operation, 0, min(len(order), sectionLength)+1)
	for section := range slices.Chunk(order, sectionLength) {
		operations = operations[:0]
		for position, i := range section {
			operations = append(operations, porcupine.Operation{Input: position, Call: h[i].Call, Return: returnOf(i)})
		}
		firstReturn = firstReturn[len(section):]
		operations = append(operations, porcupine.Operation{Input: len(section), Call: firstReturn[0], Return: firstReturn[0]})
		if m.checkOperations(sectionModel(section, apply), operations, 0) != porcupine.Ok {
			return false
		}
	}
	return true
}

// isCoveredBy reports whether order contains every successful operation of h, no failed operation
// and no duplicates.
func (h History) isCoveredBy(order []int32) bool {
	isListed := make([]bool, len(h))
	for _, i := range order {
		if isListed[i] || h[i].Outcome == OutcomeFailed {
			return false
		}
		isListed[i] = true
	}
	for i := range h {
		if !isListed[i] && h[i].Outcome == OutcomeOK {
			return false
		}
	}
	return true
}

// sectionModel returns a model that accepts the operations of a section only in the given order,
// followed by the extra operation. Its inputs and states are positions in the section.
func sectionModel(section []int32, apply func(i int32) bool) porcupine.Model {
	applied, hasFailed := 0, false
	return porcupine.Model{
		Init: func() any { return 0 },
		Hash: func(any) uint64 { return 0 }, // the set of placed operations determines the state
		Step: func(state, input, _ any) (bool, any) {
			position := state.(int)
			if input.(int) != position || hasFailed {
				return false, state
			}
			if position == applied && position < len(section) { // apply cannot repeat or undo a step
				hasFailed = !apply(section[position])
				applied++
			}
			return !hasFailed, position + 1
		},
	}
}

// confirmFastOrder has Porcupine verify the order in which the fast checker has linearized p. The
// fast checker is deterministic, so it finds that order again.
func (m Model) confirmFastOrder(p objectHistory) Verdict {
	h := p.history()
	var found finding
	if m.monitor != nil {
		found = m.monitor(p)
	}
	order := found.order
	if found.verdict != VerdictOK {
		h = m.normalize(h)
		order, _ = m.linearizeLong(h, budget{})
	}
	machine := m.start()
	apply := func(i int32) bool {
		response := machine(h[i].Input)
		return h[i].Outcome == OutcomeUnknown || h[i].matchesOutput(response)
	}
	if !m.confirm(h, order, apply) {
		return VerdictViolation
	}
	return VerdictOK
}
