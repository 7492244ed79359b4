package linearizability

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Check checks whether a history is linearizable according to a model. The timeout
// limits the search for a verdict, and separately the explanation of a violation. Zero
// means no limit. If a search runs out of time, the verdict is VerdictUnknown.
//
// An error means that the history is invalid. It contains the position of the
// operation, counted from 1, and the field.
//
// The model's monitor decides most histories in O(n log n). The others need a search,
// see the package documentation. Without a time limit, equal histories give equal
// reports, unless a search needs more than MaxSearchMemory. In that case the verdict is
// also VerdictUnknown.
func Check(m Model, h History, timeout time.Duration) (Report, error) {
	return CheckerFast.Check(m, h, timeout)
}

// check is Check for a valid history of the model.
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
	return m.searchAll(unsettled, clock, timeout), nil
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

// searchAll uses Porcupine for the parts that no monitor can decide.
func (m Model) searchAll(objects []searched, clock budget, timeout time.Duration) Report {
	slices.SortStableFunc(objects, func(a, b searched) int { return cmp.Compare(len(a.history), len(b.history)) })
	verdict, blamed := decideAll(objects, clock, m.decide)
	report := Report{Verdict: verdict, Judge: JudgePorcupine, Key: blamed.key, model: m, recorded: int(blamed.len())}
	if verdict == VerdictViolation {
		clock := startBudget(timeout)
		report.whole = blamed.part
		report.Core = m.shrink(blamed.history, clock)
		report.explain(clock)
		if m.registers {
			report.Stale = blamed.staleReads()
		}
	}
	return report
}

// searched is a part that needs a search, with its relevant operations.
type searched struct {
	part
	history History
}

// history returns a copy of the operations of a part.
func (p part) history() History {
	h := make(History, p.len())
	for i := range h {
		h[i] = p.at(int32(i))
	}
	return h
}

// decideAll calls decide for each object until it finds a violation, and returns that
// object. decide takes a time limit. If time runs out, decideAll returns the first
// undecided object.
//
// Each object gets an equal share of the remaining time, so that a hard one doesn't use
// the time of the others. Time that is left over is used for another round with the
// undecided objects. If a round decides none of them, the time is used up, because the
// last object may use everything that is left.
func decideAll(
	pending []searched, clock budget, decide func(History, time.Duration) Verdict,
) (Verdict, searched) {
	for len(pending) > 0 {
		var undecided []searched
		for i, o := range pending {
			switch decide(o.history, clock.share(len(pending)-i)) {
			case VerdictViolation:
				return VerdictViolation, o
			case VerdictUnknown:
				undecided = append(undecided, o)
			}
		}
		if len(undecided) > 0 && clock.spent() {
			return VerdictUnknown, undecided[0]
		}
		pending = undecided
	}
	return VerdictOK, searched{}
}

// budget is a time limit that starts when it is created, or no limit.
type budget struct {
	limited bool
	end     time.Time
}

func startBudget(timeout time.Duration) budget {
	return budget{limited: timeout > 0, end: time.Now().Add(timeout)}
}

// half returns a budget with half of the remaining time.
func (b budget) half() budget {
	if b.limited {
		b.end = time.Now().Add(time.Until(b.end) / 2)
	}
	return b
}

// spent reports whether the time is over.
func (b budget) spent() bool { return b.limited && !time.Now().Before(b.end) }

// share returns one n-th of the remaining time as a limit for Porcupine. Zero means no
// limit, so if the time is over, share returns the shortest possible limit.
func (b budget) share(n int) time.Duration {
	if !b.limited {
		return 0
	}
	return max(time.Until(b.end)/time.Duration(n), 1)
}
