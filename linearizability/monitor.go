package linearizability

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// ErrCertificate is returned by [Check] when the verdict of a model-specific checker fails
// independent verification. It indicates a bug in this package, and implies nothing about the
// history.
var ErrCertificate = errors.New("internal error: a certificate failed")

// monitor checks the history of one object in O(n log n) time, using properties of a specific model
// instead of a search. A monitor may leave some histories undecided.
//
// The general problem is hard because the checker does not know which operation produced the value
// in a response. If no value is written, enqueued or sent twice, the source is unambiguous, and the
// problem can be solved in O(n log n) time:
//
//   - Registers and keys: the operations on each value form a zone, and no two zones may conflict.
//     See registerMonitor. It also handles compare-and-swap operations, but gives up if it cannot
//     place an unsuccessful one, or if nil is written.
//   - Logs, and counters in which every addition is 1: operations occupy consecutive positions,
//     which must be taken in time order. Operations that return only an acknowledgement do not
//     reveal their position, and are scheduled earliest deadline first. See positions.
//   - Queues: values leave in the order in which they arrived, and an empty response requires an
//     instant at which the queue may be empty. See queueMonitor, and leasedMonitor for queues with
//     leases.
//
// Each algorithm is proved in its comment. The treatment of unknown outcomes is our own, and the
// rest is published: Gibbons and Korach, "Testing Shared Memories" (1997) for registers; Henzinger,
// Sezgin and Vafeiadis, "Aspect-Oriented Linearizability Proofs" (2013), Bouajjani, Emmi, Enea and
// Hamza, "On Reducing Linearizability to State Reachability" (2015), Lee and Mathur (2025) and
// Abdulla and others (2025) for queues.
//
// Porcupine checks everything else: histories with duplicate values or with additions other than 1,
// and models without a monitor. Its memory use is quadratic in the history length, so long
// histories first go through a chronological search, which works well for few clients but can only
// prove ok. See sweep.
type monitor func(objectHistory) finding

// finding is the verdict of a model-specific checker (a monitor), together with its proof. The zero
// value means that the monitor could not decide the history.
type finding struct {
	verdict Verdict
	// order is the linearization that proves VerdictOK, as indexes into the object's operations.
	// Operations with unknown outcomes that it omits never take effect.
	order []int32
	// core is the proof of VerdictViolation: a non-linearizable history that would be linearizable
	// if the object's full history were.
	core History
	// renumbered reports whether the counter values and log offsets in the counterexample were
	// adjusted as if the omitted operations had not happened.
	renumbered bool
}

// objectHistory is a view of the operations in a history that act on one object, indexed from 0.
// It does not copy the operations, because histories can be large.
type objectHistory struct {
	key     string
	whole   operations
	indexes []int32 // indexes into whole
}

func (p objectHistory) at(i int32) Operation { return p.whole.at(p.indexes[i]) }
func (p objectHistory) when(i int32) times   { return p.whole.when(p.indexes[i]) }
func (p objectHistory) len() int32           { return int32(len(p.indexes)) }

func (p objectHistory) shape(i int32) (sends, returned bool) { return p.whole.shape(p.indexes[i]) }

// contains reports whether every operation in the counterexample core appears unmodified in p. It
// returns false if core has more than largeCore operations.
func (p objectHistory) contains(core History) bool {
	left := len(core)
	for i := int32(0); i < p.len() && left > 0 && len(core) <= largeCore; i++ {
		if slices.Contains(core, p.at(i)) {
			left--
		}
	}
	return left == 0
}

// pick returns a copy of the chosen operations, without duplicates and sorted by call time.
func (p objectHistory) pick(chosen []int32) History {
	chosen = slices.Clone(chosen)
	slices.SortFunc(chosen, cmp.Compare)
	h := make(History, 0, len(chosen))
	for _, i := range slices.Compact(chosen) {
		h = append(h, p.at(i))
	}
	h.sortByCall()
	return h
}

// sortByCall sorts h by call time, and leaves each client's operations in program order.
func (h History) sortByCall() {
	slices.SortStableFunc(h, func(a, b Operation) int {
		if a.Client == b.Client {
			return compareProgramOrder(&a, &b)
		}
		return cmp.Or(cmp.Compare(a.Call, b.Call), cmp.Compare(a.Client, b.Client))
	})
}

// object identifies the independently checked object that an operation acts on.
type object struct{ key, name string }

func (m Model) objectOf(op *Operation) object {
	if m.objects == nil {
		return object{op.Key, ""}
	}
	return object{op.Key, m.objects(op.Input)}
}

// parts splits a history by object, and returns the parts sorted by increasing size. It allocates
// only two integers per operation.
func (m Model) parts(h operations) []objectHistory {
	numbers := make(map[object]int32)
	var objects []object
	var sizes []int32
	of := make([]int32, h.len()) // object number of each operation
	for i := range of {
		o := object{key: h.key(int32(i))}
		if m.objects != nil {
			op := h.at(int32(i))
			o = m.objectOf(&op)
		}
		if i > 0 && o == objects[of[i-1]] { // fast path: same object as the previous operation
			of[i] = of[i-1]
			sizes[of[i]]++
			continue
		}
		number, known := numbers[o]
		if !known {
			number = int32(len(objects))
			numbers[o] = number
			objects, sizes = append(objects, o), append(sizes, 0)
		}
		of[i] = number
		sizes[number]++
	}
	indexes := make([]int32, h.len())
	parts := make([]objectHistory, len(objects))
	start := int32(0)
	for number, o := range objects {
		end := start + sizes[number]
		parts[number] = objectHistory{o.key, h, indexes[start:start:end]}
		start = end
	}
	for i, number := range of {
		parts[number].indexes = append(parts[number].indexes, int32(i))
	}
	// The sort is stable, so objects with the same size and key stay in order of first appearance.
	slices.SortStableFunc(parts, func(a, b objectHistory) int {
		return cmp.Or(cmp.Compare(a.len(), b.len()), cmp.Compare(a.key, b.key))
	})
	return parts
}

// runMonitor runs the model's specialised checker, if it has one. If the verdict is VerdictOK, it
// verifies the linearization that the checker returned.
func (m Model) runMonitor(p objectHistory) (finding, error) {
	if m.monitor == nil {
		return finding{}, nil
	}
	found := m.monitor(p)
	if found.verdict == VerdictOK {
		if err := m.replay(p, found.order); err != nil {
			return finding{}, fmt.Errorf("%w: invalid linearization of %d operations: %w", ErrCertificate, p.len(), err)
		}
	}
	return found, nil
}

// replay verifies that order is a linearization of p, directly from the definition. The order must
// contain every successful operation, no failed operation and no duplicates. It must respect real
// time, and executing it sequentially must reproduce the recorded responses. replay shares no code
// with the monitors, so that it is an independent check.
func (m Model) replay(p objectHistory, order []int32) error {
	seen := make([]bool, p.len())
	machine := m.start()
	latest := latestCall{}
	for _, i := range order {
		op := p.at(i)
		switch {
		case seen[i]:
			return fmt.Errorf("%v appears twice", op)
		case op.Outcome == OutcomeFailed:
			return fmt.Errorf("%v is included although it failed", op)
		case op.Outcome == OutcomeOK && latest.after(op.Return):
			return fmt.Errorf("%v is ordered after an operation that was called after it returned", op)
		}
		seen[i] = true
		latest.see(op.Call)
		if answer := machine(op.Input); op.Outcome == OutcomeOK && !op.matchesOutput(answer) {
			return fmt.Errorf("%v would return %s", op, formatValue(answer))
		}
	}
	for i, seen := range seen {
		if !seen && p.when(int32(i)).Outcome == OutcomeOK {
			return fmt.Errorf("%v is missing", p.at(int32(i)))
		}
	}
	return nil
}

// latestCall tracks the maximum call time seen so far.
type latestCall struct {
	call int64
	any  bool
}

func (l latestCall) after(t int64) bool { return l.any && l.call > t }

func (l *latestCall) see(call int64) {
	if !l.any || call > l.call {
		*l = latestCall{call, true}
	}
}

// start returns a function that applies inputs to a fresh instance of the model and returns the
// responses.
func (m Model) start() func(Input) any {
	if m.machine != nil {
		return m.machine()
	}
	state := m.initial
	return func(in Input) (answer any) {
		state, answer = m.apply(state, in)
		return answer
	}
}

// maxUnknown is the maximum number of operations with unknown outcomes in a counterexample that we
// ask Porcupine to confirm. Porcupine caches every way of placing these operations, so its memory
// use grows rapidly with their number.
const maxUnknown = 100

// unknown returns the number of operations whose outcome is unknown.
func (h History) unknown() int {
	count := 0
	for i := range h {
		if h[i].Outcome == OutcomeUnknown {
			count++
		}
	}
	return count
}

// violationReport builds the report for a violation found by a model-specific checker, and confirms
// with Porcupine that the counterexample is not linearizable. If that would be too expensive or
// times out, it marks the report as Unconfirmed.
func (m Model) violationReport(p objectHistory, found finding, clock budget) (Report, error) {
	core := found.core
	report := Report{
		Verdict: VerdictViolation, Judge: JudgeMonitor, Key: p.key, Core: core, Renumbered: found.renumbered,
		model: m, recorded: int(p.len()), whole: p,
	}
	if len(core) > maxExplained || core.unknown() > maxUnknown {
		report.Unconfirmed = true
		return report, nil
	}
	switch m.decide(m.normalize(core), clock.share(shrinkAttempts)) {
	case VerdictOK:
		return Report{}, fmt.Errorf("%w: the core of %d operations is linearizable:\n%v", ErrCertificate, len(core), core)
	case VerdictUnknown:
		report.Unconfirmed = true
		return report, nil
	}
	report.Core = m.shrink(core, clock)
	report.Renumbered = found.renumbered && !p.contains(report.Core)
	report.explain(clock)
	return report, nil
}
