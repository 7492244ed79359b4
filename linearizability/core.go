package linearizability

import "slices"

// shrinkAttempts limits each step of shrinking to this fraction of the remaining time.
// A smaller history can be harder to check, and one hard step must not use the time of
// all others.
const shrinkAttempts = 8

// shrink finds a core of a violation. It removes operations as long as the rest is still
// a violation. The result is sorted by call.
//
// Each step that removes something must be sound, which means that it turns linearizable
// histories into linearizable histories. It would not be sound to remove a write but not
// the read that saw it. The sound steps are:
//
//   - Keep only the past. If a history is linearizable, so is everything that clients
//     had seen by a time t. The proof is at History.until.
//   - Remove an operation that changes nothing: a read, or a compare-and-swap that
//     didn't swap. The order of the others still explains their answers.
//   - Remove a write whose value no remaining operation can have noticed. The proof is
//     at removableFromRegister.
//   - Remove a value of a queue with all operations that show it. The proof is at
//     unitsOfQueue.
//
// Monitors start with a core that contains only a few values, for the same reasons. For
// counters and logs there is one more step: remove an addition or a send, and reduce
// all later counts by one. The report then says that it is renumbered.
//
// Removing a value completely, first its reads and then its write, is a chain of such
// steps. Because every step is sound, a history that stops being a violation after one
// step can't become one again by further steps. A greedy search therefore never needs
// to go back. The result can't be reduced further by these steps, unless time runs out,
// but a smaller core may exist.
func (m Model) shrink(h History, clock budget) History {
	violates := func(h History) bool {
		return !clock.spent() && m.decide(m.normalize(h), clock.share(shrinkAttempts)) == VerdictViolation
	}
	h = m.normalize(shortestPrefix(h, violates))
	h.sortByCall()
	return m.removeUnits(h, violates)
}

// shortestPrefix finds the moment when the violation was complete, and returns what
// clients had seen by then. If a past is a violation, so is every longer one, so a
// binary search finds the shortest.
func shortestPrefix(h History, violates func(History) bool) History {
	var returns []int64
	for _, op := range h {
		if op.Outcome == OutcomeOK {
			returns = append(returns, op.Return)
		}
	}
	slices.Sort(returns)
	returns = slices.Compact(returns)
	// The past at returns[high] is assumed to be a violation. At the last return, it is
	// equivalent to the whole history.
	low, high := 0, len(returns)-1
	for low < high {
		middle := (low + high) / 2
		if violates(h.until(returns[middle])) {
			high = middle
		} else {
			low = middle + 1
		}
	}
	return h.until(returns[high])
}

// until returns what clients had seen at time t. It leaves out later calls, and
// operations that had not returned have no answer.
//
// If a history is linearizable, so is its past. Proof: take a linearization and cut it
// after the last operation that had returned by t. It contains only operations that had
// been called by t, because an operation that was called later can't come before one
// that had returned by t. Operations without an answer at t may or may not be in it, as
// is right for unknown outcomes.
//
// Operations that are only acknowledged, such as Write and Enqueue, have no answer to
// remove. If one had not returned at t, it keeps its outcome and its return. These say
// no more than that it was called by t: its return is after all calls, and if the cut
// removed the operation, it can be added at the end.
func (h History) until(t int64) History {
	past := make(History, 0, len(h))
	for _, op := range h {
		if op.Call > t {
			continue
		}
		if op.Outcome == OutcomeOK && op.Return > t && !op.isAckOnly() {
			op.Outcome = OutcomeUnknown
			op.Output = nil
			op.Return = 0
		}
		past = append(past, op)
	}
	return past
}

// removeUnits removes units by delta debugging (Zeller and Hildebrandt, "Simplifying and
// Isolating Failure-Inducing Input", 2002): first in large chunks, then in smaller
// ones, and finally one at a time. Removing one unit can make others removable, for
// example a write after its read. It therefore stops only when a whole round with
// single units has changed nothing.
func (m Model) removeUnits(h History, violates func(History) bool) History {
	units := m.units(h)
	for size := max(len(h)/2, 1); ; size = max(size/2, 1) {
		changed := false
		for start := 0; start < len(h); {
			end := min(start+size, len(h))
			chosen := make(map[int32]bool)
			for _, unit := range units[start:end] {
				chosen[unit] = unit != 0
			}
			rest := h.without(func(i int) bool { return chosen[units[i]] })
			if len(rest) < len(h) && violates(rest) {
				h = rest
				units = m.units(rest)
				changed = true
				continue
			}
			start = end
		}
		if size == 1 && !changed {
			return h
		}
	}
}
