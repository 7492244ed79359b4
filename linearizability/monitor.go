package linearizability

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// ErrCertificate is the error of [Check] if a monitor's proof fails. It means that this
// package has a bug, so there is no verdict on the history.
var ErrCertificate = errors.New("internal error: a certificate failed")

// monitor decides one object in O(n log n) with a theorem about the model instead of a
// search. It may not be able to decide all histories.
//
// The general problem is hard because a checker doesn't know which operation an answer
// comes from. If no value is written, enqueued or sent twice, it does, and the problem
// can be solved in O(n log n):
//
//   - Registers and keys: the operations on a value form a zone, and no two zones may
//     contradict each other. See registerMonitor. The monitor also handles
//     compare-and-swaps, unless it finds no place for one that failed, or the value nil
//     is written.
//   - Counters to which only 1 is added, and logs: operations take positions, and the
//     moments when positions are taken must not decrease. Operations that are only
//     acknowledged don't tell their position; they are scheduled by their deadlines.
//     See positions.
//   - Queues: values leave in the order in which they came, and an empty answer needs a
//     moment at which no value must be in the queue. See queueMonitor. For queues with leases,
//     see leasedMonitor.
//
// The proof of each algorithm is in its comment. The treatment of unknown outcomes is
// our own. The rest is known: Gibbons and Korach, "Testing Shared Memories" (1997) for
// registers; Henzinger, Sezgin and Vafeiadis, "Aspect-Oriented Linearizability Proofs"
// (2013), Bouajjani, Emmi, Enea and Hamza, "On Reducing Linearizability to State
// Reachability" (2015), Lee and Mathur (2025) and Abdulla and others (2025) for queues.
//
// Porcupine checks all other histories: those in which a value is written twice or a
// counter adds something other than 1, and those of the other models. It needs memory
// that grows with the square of the length. Long histories are therefore first searched
// in the order of time, which works well for few clients but can only return ok. See
// sweep.
type monitor func(part) finding

// finding is a monitor's verdict with its proof. The zero finding means that the
// monitor can't decide this kind of history.
type finding struct {
	verdict Verdict
	// order is the linearization for VerdictOK, as indices of operations in the part.
	// Operations with unknown outcome that are not in it never happen.
	order []int32
	// core is the proof for VerdictViolation: a history that is a violation by itself,
	// and that would be linearizable if the object's history were.
	core History
	// renumbered means that positions in the core don't count removed operations.
	renumbered bool
}

// part contains the operations of a history that concern one object. They are numbered
// from 0 and not copied, because a history may be large.
type part struct {
	key     string
	whole   operations
	indexes []int32 // indices in the whole history
}

func (p part) at(i int32) Operation { return p.whole.at(p.indexes[i]) }
func (p part) when(i int32) times   { return p.whole.when(p.indexes[i]) }
func (p part) len() int32           { return int32(len(p.indexes)) }

func (p part) shape(i int32) (sends, returned bool) { return p.whole.shape(p.indexes[i]) }

// contains reports whether all operations of a small core are in the part unchanged.
func (p part) contains(core History) bool {
	left := len(core)
	for i := int32(0); i < p.len() && left > 0 && len(core) <= largeCore; i++ {
		if slices.Contains(core, p.at(i)) {
			left--
		}
	}
	return left == 0
}

// pick copies the chosen operations, each of them once, sorted by call.
func (p part) pick(chosen []int32) History {
	chosen = slices.Clone(chosen)
	slices.SortFunc(chosen, cmp.Compare)
	h := make(History, 0, len(chosen))
	for _, i := range slices.Compact(chosen) {
		h = append(h, p.at(i))
	}
	h.sortByCall()
	return h
}

func (h History) sortByCall() {
	slices.SortStableFunc(h, func(a, b Operation) int {
		return cmp.Or(cmp.Compare(a.Call, b.Call), cmp.Compare(a.Client, b.Client))
	})
}

// object identifies the object that an operation concerns.
type object struct{ key, name string }

func (m Model) objectOf(op *Operation) object {
	if m.objects == nil {
		return object{op.Key, ""}
	}
	return object{op.Key, m.objects(op.Input)}
}

// parts splits a history by object, the smallest part first. It needs two numbers per
// operation.
func (m Model) parts(h operations) []part {
	numbers := make(map[object]int32)
	var objects []object
	var sizes []int32
	of := make([]int32, h.len()) // by operation: the number of its object
	for i := range of {
		o := object{key: h.key(int32(i))}
		if m.objects != nil {
			op := h.at(int32(i))
			o = m.objectOf(&op)
		}
		if i > 0 && o == objects[of[i-1]] { // as in most histories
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
	parts := make([]part, len(objects))
	start := int32(0)
	for number, o := range objects {
		end := start + sizes[number]
		parts[number] = part{o.key, h, indexes[start:start:end]}
		start = end
	}
	for i, number := range of {
		parts[number].indexes = append(parts[number].indexes, int32(i))
	}
	// Objects with the same key stay in the order in which they appear.
	slices.SortStableFunc(parts, func(a, b part) int {
		return cmp.Or(cmp.Compare(a.len(), b.len()), cmp.Compare(a.key, b.key))
	})
	return parts
}

// runMonitor calls the model's monitor, if there is one, and checks the proof of VerdictOK.
func (m Model) runMonitor(p part) (finding, error) {
	if m.monitor == nil {
		return finding{}, nil
	}
	found := m.monitor(p)
	if found.verdict == VerdictOK {
		if err := m.replay(p, found.order); err != nil {
			return finding{}, fmt.Errorf("%w: the order found for %d operations: %w", ErrCertificate, p.len(), err)
		}
	}
	return found, nil
}

// replay checks that an order is a linearization, using only the definition. The order
// must contain every operation with outcome ok, no failed operation, and none twice. No
// operation may come after one that was called after its return. A sequential run must
// give the same answers. It shares no code with the monitors.
func (m Model) replay(p part, order []int32) error {
	seen := make([]bool, p.len())
	machine := m.start()
	latest := latestCall{}
	for _, i := range order {
		op := p.at(i)
		switch {
		case seen[i]:
			return fmt.Errorf("%v appears twice", op)
		case op.Outcome == OutcomeFailed:
			return fmt.Errorf("%v has failed but appears", op)
		case op.Outcome == OutcomeOK && latest.after(op.Return):
			return fmt.Errorf("%v comes after an operation that was called after its return", op)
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

// latestCall is the latest call so far.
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

// start returns the model as a mutable program.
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

// maxUnknown is the maximum number of operations with unknown outcome in a core that
// Porcupine must confirm. Porcupine remembers all ways to place them, without a memory
// limit.
const maxUnknown = 100

// unknown returns the number of operations with unknown outcome.
func (h History) unknown() int {
	count := 0
	for i := range h {
		if h[i].Outcome == OutcomeUnknown {
			count++
		}
	}
	return count
}

// violationReport creates the report for a monitor's violation. Porcupine must also reject the
// core.
func (m Model) violationReport(p part, found finding, clock budget) (Report, error) {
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
