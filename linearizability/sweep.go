package linearizability

import (
	"cmp"
	"math"
	"slices"
)

// sweep searches for a linearization of one object, event by event in the order of
// time, as in "just-in-time linearization" (Lowe, "Testing for Linearizability", 2017,
// §4). It keeps all possible situations of the object: its value, and which of the
// operations in progress have already taken effect. An operation takes effect at its
// return at the latest, and others in progress may take effect just before. The number
// of situations depends on how many operations are in progress at once, not on the
// length of the history. Porcupine needs memory that grows with the square of the
// length.
//
// A sweep is for long histories that no monitor can decide. It can only return ok, with
// an order that is checked like that of a monitor. It gives up if there are too many
// situations. If it finds no order, Porcupine checks the history, and only its
// rejection counts.
type sweep struct {
	Model
	h        History // normalised
	slots    [maxInFlight]int32
	readOnly [maxInFlight]bool // operations that change nothing
	now      []configuration
	values   []any
	numbers  map[any]uint32
	steps    []orderStep
	limit    int // maximum number of steps
}

const (
	// maxInFlight is the maximum number of concurrent operations.
	maxInFlight = 64
	// maxConfigurations is the maximum number of situations.
	maxConfigurations = 1 << 14
	// minSweepLength is the minimum length of a history for a sweep.
	minSweepLength = 2000
)

// sweepState is a possible state of the object: the number of its value, and a bit for
// each slot whose operation has taken effect.
type sweepState struct {
	value uint32
	done  uint64
}

// configuration is a possible state with the last step of an order that leads to it.
type configuration struct {
	sweepState
	step int32
}

// orderStep is an operation in an order, with the index of the previous step.
type orderStep struct{ before, op int32 }

// sweep searches for an order of a normalised history.
func (m Model) sweep(h History, clock budget) (order []int32, found bool) {
	s := &sweep{
		Model: m, h: h, now: []configuration{{step: none}}, values: []any{m.initial},
		numbers: map[any]uint32{mapKey(m.initial): 0}, limit: 64*len(h) + maxConfigurations,
	}
	for k := range s.slots {
		s.slots[k] = none
	}
	for n, e := range s.events() {
		if n%1024 == 0 && clock.spent() {
			return nil, false
		}
		if e.isReturn && !s.settle(e.op) || !e.isReturn && !s.begin(e.op) {
			return nil, false
		}
	}
	for at := s.now[0].step; at != none; at = s.steps[at].before {
		order = append(order, s.steps[at].op)
	}
	slices.Reverse(order)
	return order, true
}

// isSwept reports whether the history is long enough for a sweep and the sweep finds a
// valid order.
func (m Model) isSwept(h History, clock budget) bool {
	if len(h) < minSweepLength || len(h) > math.MaxInt32/128 {
		return false
	}
	order, found := m.sweep(h, clock)
	if !found {
		return false
	}
	return m.replay(m.whole(h), order) == nil
}

// whole returns a part with all operations of a history.
func (m Model) whole(h History) part {
	indexes := make([]int32, len(h))
	for i := range indexes {
		indexes[i] = int32(i)
	}
	return part{whole: h, indexes: indexes}
}

// event is a call or a return.
type event struct {
	at       int64
	isReturn bool
	op       int32
}

// events returns all events in the order of time. At the same instant, calls come
// before returns.
func (s *sweep) events() []event {
	events := make([]event, 0, 2*len(s.h))
	for i := range s.h {
		events = append(events, event{s.h[i].Call, false, int32(i)})
		if s.h[i].Outcome == OutcomeOK {
			events = append(events, event{s.h[i].Return, true, int32(i)})
		}
	}
	slices.SortStableFunc(events, func(a, b event) int {
		late := func(e event) int {
			if e.isReturn {
				return 1
			}
			return 0
		}
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(late(a), late(b)))
	})
	return events
}

// begin assigns a free slot to an operation. It returns false if there is none.
func (s *sweep) begin(i int32) bool {
	k := slices.Index(s.slots[:], none)
	if k < 0 {
		return false
	}
	s.slots[k] = i
	s.readOnly[k] = s.h[i].Outcome == OutcomeOK && s.h[i].changedNothing()
	if s.readOnly[k] {
		for n := range s.now {
			s.now[n] = s.applyReadOnly(s.now[n])
		}
	}
	return true
}

// settle makes an operation take effect before it returns, in every possible way, and
// frees its slot.
func (s *sweep) settle(i int32) bool {
	slot := slices.Index(s.slots[:], i)
	bit := uint64(1) << slot
	seen := make(map[sweepState]bool, 2*len(s.now))
	var settled []configuration
	pending := s.now
	for len(pending) > 0 {
		at := pending[len(pending)-1]
		pending = pending[:len(pending)-1]
		if seen[at.sweepState] {
			continue
		}
		seen[at.sweepState] = true
		if at.done&bit != 0 {
			at.done &^= bit
			settled = append(settled, at)
			continue
		}
		for k, op := range s.slots {
			if op == none || at.done&(1<<k) != 0 || s.readOnly[k] {
				continue
			}
			if next, fits := s.take(at, k); fits {
				pending = append(pending, next)
			}
		}
		if len(seen) > maxConfigurations || len(s.steps) > s.limit {
			return false
		}
	}
	s.slots[slot] = none
	s.now = settled
	return len(settled) > 0
}

// take makes the operation in a slot take effect, if its answer fits. An operation with
// unknown outcome that would change nothing is skipped.
func (s *sweep) take(at configuration, slot int) (next configuration, fits bool) {
	op := &s.h[s.slots[slot]]
	value, answer := s.apply(s.values[at.value], op.Input)
	if op.Outcome == OutcomeOK && !op.matchesOutput(answer) {
		return configuration{}, false
	}
	number, known := s.numbers[mapKey(value)]
	if !known {
		number = uint32(len(s.values))
		s.numbers[mapKey(value)], s.values = number, append(s.values, value)
	}
	if op.Outcome != OutcomeOK && number == at.value {
		return configuration{}, false
	}
	s.steps = append(s.steps, orderStep{at.step, s.slots[slot]})
	return s.applyReadOnly(configuration{sweepState{number, at.done | 1<<slot}, int32(len(s.steps) - 1)}), true
}

// applyReadOnly makes all operations that change nothing take effect if their answers fit.
// This can do no harm.
func (s *sweep) applyReadOnly(at configuration) configuration {
	for k, i := range s.slots {
		if i == none || at.done&(1<<k) != 0 || !s.readOnly[k] {
			continue
		}
		if _, answer := s.apply(s.values[at.value], s.h[i].Input); s.h[i].matchesOutput(answer) {
			s.steps = append(s.steps, orderStep{at.step, i})
			at = configuration{sweepState{at.value, at.done | 1<<k}, int32(len(s.steps) - 1)}
		}
	}
	return at
}
