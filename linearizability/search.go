package linearizability

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// step is an operation in the search, and the input of a porcupine.Operation. It also
// contains the answer, for descriptions; Porcupine's own outputs are not used.
type step struct {
	op *Operation
	// input is the input of the operation, or one that can replace it.
	input Input
	// class is the same for all operations with unknown outcome and equal inputs. It
	// starts with 1; 0 means none. The search uses them in the order of rank, which is
	// the order of their calls.
	class, rank int
}

// state is the state of the object, with counts of the operations that the search has
// placed. States are equal if their values are. Porcupine also compares the sets of
// placed operations, which determine the counts.
type state struct {
	value    any
	answered int   // number of operations with outcome ok
	ofClass  []int // by class - 1; missing classes count as zero
}

// decide checks one object with Porcupine. Its history must be normalised. A limit of
// zero means no limit.
func (m Model) decide(h History, limit time.Duration) Verdict {
	return m.decideWithin(h, limit, MaxSearchMemory)
}

func (m Model) decideWithin(h History, limit time.Duration, memory uint64) Verdict {
	model, operations := m.search(h, m.canonicalInputs(h))
	model, guard := guarded(model, memory)
	verdict := m.checkOperations(model, operations, limit)
	if guard.full.Load() {
		return VerdictUnknown
	}
	switch verdict {
	case porcupine.Ok:
		return VerdictOK
	case porcupine.Illegal:
		return VerdictViolation
	default:
		return VerdictUnknown
	}
}

// hashSeed is random in each process. Hashes only speed up the lookup of states and
// don't influence the search.
var hashSeed = maphash.MakeSeed()

// search returns Porcupine's model and operations for one object. None of the
// operations may have failed. Operation i gets the i-th input. The model has no
// partitions, because Porcupine's verdict doesn't say which partition is wrong; Check
// splits the history instead.
func (m Model) search(h History, inputs []Input) (porcupine.Model, []porcupine.Operation) {
	end := h.end()
	answers := 0
	operations := make([]porcupine.Operation, len(h))
	for i, s := range steps(h, inputs) {
		operations[i] = porcupine.Operation{ClientId: s.op.Client, Input: s, Call: s.op.Call, Return: s.op.Return}
		if s.op.Outcome == OutcomeUnknown {
			operations[i].Return = end
		} else {
			answers++
		}
	}
	return porcupine.Model{
		Init: func() any { return state{value: m.initial} },
		Step: func(s, input, _ any) (bool, any) {
			next := input.(step)
			var fits bool
			var after state
			if next.op.Outcome == OutcomeUnknown {
				fits, after = m.placeUnknown(s.(state), next, answers)
			} else {
				fits, after = m.placeCompleted(s.(state), next)
			}
			if !fits {
				return false, s // most steps end here, and a new state would be allocated
			}
			return true, after
		},
		Equal: func(a, b any) bool { return a.(state).value == b.(state).value },
		Hash:  func(s any) uint64 { return maphash.Comparable(hashSeed, s.(state).value) },
		DescribeOperation: func(input, _ any) string {
			op := input.(step).op
			return fmt.Sprintf("client %d: %v → %s", op.Client, op.Input, op.Answer())
		},
		// Porcupine inserts this into its page as HTML, unlike the description of an
		// operation.
		DescribeState: func(s any) string { return asHTML.Replace(formatValue(s.(state).value)) },
	}, operations
}

var asHTML = strings.NewReplacer("&", "&amp;", "<", "&lt;")

// placeCompleted puts an operation next in the order if this explains its answer.
func (m Model) placeCompleted(s state, next step) (bool, state) {
	value, answer := m.apply(s.value, next.input)
	s.value = value
	s.answered++
	return next.op.matchesOutput(answer), s
}

// placeUnknown puts an operation with unknown outcome next in the order, unless this is
// unnecessary. Such operations multiply the search, so three rules limit it. They skip
// only linearizations for which there is an equivalent one:
//
//   - When all answers are explained, the remaining operations need not happen.
//   - Before that, an operation that would change nothing is not placed. If a
//     linearization contains it, it can be moved to the end: nothing must come after
//     it, and nothing depends on it.
//   - Operations of the same class are placed in the order of their calls. There are
//     then n+1 ways to place some of n operations instead of 2 to the power of n.
//     Proof: let a and b be two of them with a.Call ≤ b.Call, and take a linearization
//     with b in which a comes later or not at all. Exchange them. All answers stay the
//     same, because the inputs are equal and no client saw the answers to a and b. The
//     order in time is also respected. Nothing must come after a or b, which never
//     returned. Everything that had returned before a.Call had also returned before
//     b.Call, so it comes before both places. Repeated exchanges sort the operations.
func (m Model) placeUnknown(s state, next step, answers int) (bool, state) {
	if s.answered == answers {
		return true, s
	}
	value, _ := m.apply(s.value, next.input)
	if value == s.value {
		return false, s
	}
	s.value = value
	if next.class == 0 {
		return true, s
	}
	counts := slices.Clone(s.ofClass)
	for len(counts) < next.class {
		counts = append(counts, 0)
	}
	if counts[next.class-1] != next.rank {
		return false, s
	}
	counts[next.class-1]++
	s.ofClass = counts
	return true, s
}

// steps prepares operations for the search. Operations with unknown outcome and equal
// inputs get the same class and are ranked by call.
func steps(h History, inputs []Input) []step {
	steps := make([]step, len(h))
	members := make(map[Input][]int)
	for i := range h {
		steps[i] = step{op: &h[i], input: inputs[i]}
		if h[i].Outcome == OutcomeUnknown {
			members[inputs[i]] = append(members[inputs[i]], i)
		}
	}
	classes := 0
	for i := range h {
		class := members[inputs[i]]
		// The first member numbers the class. A single member needs no rank.
		if len(class) < 2 || class[0] != i {
			continue
		}
		classes++
		byCall := slices.Clone(class)
		slices.SortStableFunc(byCall, func(a, b int) int { return cmp.Compare(h[a].Call, h[b].Call) })
		for rank, j := range byCall {
			steps[j].class, steps[j].rank = classes, rank
		}
	}
	return steps
}

// inputs returns the unchanged inputs.
func (h History) inputs() []Input {
	inputs := make([]Input, len(h))
	for i, op := range h {
		inputs[i] = op.Input
	}
	return inputs
}

// end returns a time after all times in the history, which represents infinity in
// pictures. At the end of the number range, it returns the latest time itself. This is
// also correct, because with closed intervals nothing is called after it.
func (h History) end() int64 {
	end := int64(math.MinInt64)
	for _, op := range h {
		end = max(end, op.Call)
		if op.Outcome != OutcomeUnknown {
			end = max(end, op.Return)
		}
	}
	return min(end, math.MaxInt64-1) + 1
}

// sortIndexesByCall sorts indices of operations by call.
func (h History) sortIndexesByCall(indexes []int) {
	slices.SortStableFunc(indexes, func(a, b int) int { return cmp.Compare(h[a].Call, h[b].Call) })
}
