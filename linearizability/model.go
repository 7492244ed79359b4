package linearizability

import "quorumlab/internal/history/position"

// Model defines the correct answers to operations, as a sequential program of the
// service. The zero Model is invalid.
//
// The key of an operation identifies an object and may be empty. Each object is checked
// separately. This gives the same verdict as checking them together, because
// linearizability is local (Herlihy and Wing 1990).
type Model struct {
	name string
	// objects returns the name of the object that an input concerns, in models that
	// have several objects per key. Otherwise it is nil.
	objects func(in Input) string
	// initial is the initial state of an object. States must be comparable with ==.
	initial any
	// apply applies an input to a state. It must accept every input in every state,
	// because unknown outcomes rely on this, see the package documentation.
	apply func(state any, in Input) (next, answer any)
	// monitor decides one object without a search. It may be nil.
	monitor monitor
	// machine returns the service as a mutable program, if that is much faster than
	// apply. Otherwise it is nil.
	machine func() func(Input) any
	// accepts checks whether a valid operation belongs to this model and has an answer
	// of the right type. Errors begin with the name of the field.
	accepts func(op Operation) error
	// units numbers the operations of one object that can be removed, starting with 1.
	// Operations that can't be removed get 0. Operations with the same number must be
	// removed together. Removing any units keeps a linearizable history linearizable.
	// Removing units that contain only unknown outcomes never changes the verdict.
	units func(h History) []int32
	// registers is set if objects can have stale reads.
	registers bool
	// canonicalInputs returns, for each operation of one object, an input that can replace its
	// own because no answer in the history distinguishes the two. The more inputs
	// become equal, the smaller the search.
	canonicalInputs func(h History) []Input
	// userDefined means that apply calls code of the user, which may panic.
	userDefined bool
}

// String returns the name of the model.
func (m Model) String() string { return m.name }

// Searched reports whether histories of this model always need a search. Such histories
// must have few operations that are concurrent or have unknown outcomes.
func (m Model) Searched() bool { return m.monitor == nil }

// acceptsAll checks whether a valid history belongs to the model. Errors contain the
// position of the operation, counted from 1, and the field.
func (m Model) acceptsAll(h History) error {
	for i, op := range h {
		if err := m.accepts(op); err != nil {
			return position.Errorf("%v: %w", position.Operation(i), err)
		}
	}
	return nil
}

// normalize removes operations that can't change the verdict on one object.
//
// Operations with unknown outcome make the search exponentially harder, because each
// may happen at any place or not at all. Many of them can be removed in advance: failed
// operations, which had no effect; reads with unknown outcome, which have neither an
// effect nor an answer; and writes with unknown outcome, if nothing in the history can
// have noticed them (see removableFromRegister). For the others, the search tries only
// places that can make a difference (see placeUnknown), and treats values as equal if
// nothing can distinguish them (see canonicalRegisterInputs). Each rule is proved in its
// comment and never changes the verdict.
//
// A write with unknown outcome must have happened before the first read of its value
// returned. This needs no rule, because the search can't place the read before the
// write.
func (m Model) normalize(h History) History {
	h = h.without(func(i int) bool { return h[i].Outcome == OutcomeFailed })
	units := m.units(h)
	seen := make([]bool, len(h)+1) // by unit: whether it contains an operation with outcome ok
	seen[0] = true
	for i, op := range h {
		seen[units[i]] = seen[units[i]] || op.Outcome == OutcomeOK
	}
	return h.without(func(i int) bool { return !seen[units[i]] })
}

// separateUnits makes each marked operation a separate unit.
func separateUnits(removable func(h History) []bool) func(h History) []int32 {
	return func(h History) []int32 {
		units := make([]int32, len(h))
		for i, marked := range removable(h) {
			if marked {
				units[i] = int32(i + 1)
			}
		}
		return units
	}
}

// without returns a copy of the history without the marked operations.
func (h History) without(marked func(i int) bool) History {
	rest := make(History, 0, len(h))
	for i, op := range h {
		if !marked(i) {
			rest = append(rest, op)
		}
	}
	return rest
}
