package linearizability

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Check reports whether history h is linearizable with respect to model m. The timeout limits the
// search for a verdict and, separately, the time spent shrinking and explaining a violation. A
// timeout of zero means no limit. If the search times out, the verdict is VerdictUnknown.
//
// Check returns an error if the history is invalid. The error identifies the 1-based position of
// the operation and the invalid field.
//
// Most histories are decided in O(n log n) time by the model's monitor, a specialised checking
// algorithm. The rest require a search; see the package documentation. Without a timeout, the
// report is deterministic, unless a search needs more than [MaxSearchMemory], in which case the
// verdict is also VerdictUnknown.
func Check(m Model, h History, timeout time.Duration) (Report, error) {
	return CheckerFast.Check(m, h, timeout)
}

// check implements [Check] for a history that has already been validated against the model.
func (m Model) check(h operations, timeout time.Duration) (Report, error) {
	clock := startBudget(timeout)
	var unsettled []searched
	for _, p := range m.parts(h) {
		found, err := m.runMonitor(p)
		switch {
		case err != nil:
			return Report{}, err
		case found.verdict == VerdictViolation:
			report, err := m.violationReport(p, found, clock)
			if err == nil && m.registers {
				report.Stale = p.staleReads()
			}
			return report, err
		case found.verdict == VerdictUnknown:
			rest := searched{p, m.normalize(p.history())}
			if !m.isSwept(rest.history, clock.half()) {
				unsettled = append(unsettled, rest)
			}
		}
	}
	if len(unsettled) == 0 && (m.monitor != nil || h.len() > 0) {
		return Report{Verdict: VerdictOK, Judge: JudgeMonitor, model: m}, nil
	}
	report := m.searchAll(unsettled, clock, timeout)
	report.searched = make(map[int32]bool, len(unsettled))
	for _, o := range unsettled {
		report.searched[o.indexes[0]] = true
	}
	return report, nil
}

// checkArguments validates the arguments of Check.
func (m Model) checkArguments(h History, timeout time.Duration) error {
	if m.apply == nil {
		return errors.New("model: missing")
	}
	if timeout < 0 {
		return fmt.Errorf("timeout: %v is negative", timeout)
	}
	if err := h.validate(); err != nil {
		return err
	}
	return m.acceptsAll(h)
}

// searchAll runs Porcupine on the objects that the model-specific fast checker could not decide,
// shortest history first.
func (m Model) searchAll(objects []searched, clock budget, timeout time.Duration) Report {
	slices.SortStableFunc(objects, func(a, b searched) int { return cmp.Compare(len(a.history), len(b.history)) })
	verdict, blamed := decideAll(objects, clock, func(h History, limit time.Duration) (Verdict, bool) {
		return m.decideWithin(h, limit, MaxSearchMemory)
	})
	report := Report{Verdict: verdict, Judge: JudgePorcupine, Key: blamed.key, model: m, recorded: int(blamed.len())}
	if verdict == VerdictViolation {
		clock := startBudget(timeout)
		report.whole = blamed.objectHistory
		report.Core = m.shrink(blamed.history, clock)
		report.explain(clock)
		if m.registers {
			report.Stale = blamed.staleReads()
		}
	}
	return report
}

// searched is an object, such as one key's register, that Porcupine must check. Its history omits
// the operations that cannot affect the verdict.
type searched struct {
	objectHistory
	history History
}

// history copies the operations on p's object into a new History.
func (p objectHistory) history() History {
	h := make(History, p.len())
	for i := range h {
		h[i] = p.at(int32(i))
	}
	return h
}

// decideAll calls decide, with a time limit, on each pending object, and returns the first object
// that has a violation. If time or memory runs out, it returns VerdictUnknown and an undecided
// object.
//
// Each object receives an equal share of the remaining time, so that one hard object cannot starve
// the others. Any time left over is spent on another round over the undecided objects. The loop
// terminates because the last object of a round may use all of the remaining time. An object that
// exceeded the memory or step limit is never retried, because more time would not help.
func decideAll(
	pending []searched, clock budget, decide func(History, time.Duration) (verdict Verdict, isTooLarge bool),
) (Verdict, searched) {
	var tooLarge []searched
	for len(pending) > 0 {
		var undecided []searched
		for i, o := range pending {
			verdict, isTooLarge := decide(o.history, clock.share(len(pending)-i))
			switch {
			case verdict == VerdictViolation:
				return VerdictViolation, o
			case isTooLarge:
				tooLarge = append(tooLarge, o)
			case verdict == VerdictUnknown:
				undecided = append(undecided, o)
			}
		}
		if len(undecided) > 0 && clock.spent() {
			return VerdictUnknown, undecided[0]
		}
		pending = undecided
	}
	if len(tooLarge) > 0 {
		return VerdictUnknown, tooLarge[0]
	}
	return VerdictOK, searched{}
}

// budget is an optional deadline. The zero value means no time limit.
type budget struct {
	limited bool
	end     time.Time
}

func startBudget(timeout time.Duration) budget {
	return budget{limited: timeout > 0, end: time.Now().Add(timeout)}
}

// half returns a budget that expires after half of the remaining time.
func (b budget) half() budget {
	if b.limited {
		b.end = time.Now().Add(time.Until(b.end) / 2)
	}
	return b
}

// spent reports whether the deadline has passed.
func (b budget) spent() bool { return b.limited && !time.Now().Before(b.end) }

// share returns 1/n of the remaining time, for use as a Porcupine timeout, or zero if the budget is
// unlimited. Because Porcupine treats zero as no limit, an expired budget returns 1 ns.
func (b budget) share(n int) time.Duration {
	if !b.limited {
		return 0
	}
	return max(time.Until(b.end)/time.Duration(n), 1)
}
