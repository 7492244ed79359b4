package mqjudge

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

const (
	// searchTimeout limits the search for a linearization. The histories of runs need far less.
	searchTimeout = 60 * time.Second
	// leasedTimeout is for a queue with leases that the fast checker can't decide. A longer search rarely
	// succeeds, and the rules have checked the queue too.
	leasedTimeout = time.Second
	// maxCrossChecked is the most messages for which Porcupine gets the whole history. With more it would
	// nearly always run out of steps, so it gets windows.
	maxCrossChecked = 100
	// maxConcurrent does the same for publishes that are under way at once.
	maxConcurrent = 4
)

// leasedQueues checks that the queues other than plain ones are linearizable. It comes last, because a broken rule says more.
func (ck checker) leasedQueues() {
	if !ck.OrdersLeases || len(ck.found.Broken) > 0 {
		return
	}
	unsupported := ck.unsupportedOptions()
	for _, queue := range slices.Sorted(maps.Keys(ck.Topology.Queues)) {
		if len(unsupported) == 0 && ck.isPlain(queue) {
			continue
		}
		model := linearizability.LeasedQueue()
		if ck.Topology.Queues[queue].Contract == mq.AtMostOnce {
			model = linearizability.Queue()
		}
		timeout := leasedTimeout
		if ck.Checker == linearizability.CheckerPorcupine {
			timeout = searchTimeout
		}
		if decided := ck.decide(model, ck.queueHistory(queue, unsupported), timeout); !decided {
			ck.note("Queue %q was checked only by rules, because the search for an order of its operations took too long.", queue)
			ck.found.Undecided = ck.found.Undecided || ck.Checker == linearizability.CheckerPorcupine
		}
	}
}

func (ck checker) linearizable(model linearizability.Model, h linearizability.History) {
	if decided := ck.decide(model, h, searchTimeout); !decided {
		ck.found.Undecided = true
	}
}

// decide checks a history, and reports whether there is a verdict.
func (ck checker) decide(model linearizability.Model, h linearizability.History, timeout time.Duration) bool {
	answered := 0
	var enqueues linearizability.History
	for _, op := range h {
		if op.Outcome == linearizability.OutcomeOK {
			answered++
		}
		if _, is := op.Input.(linearizability.Enqueue); is {
			enqueues = append(enqueues, op)
		}
	}
	chosen := ck.Checker
	if chosen == linearizability.CheckerBoth && !fitsPorcupine(enqueues) {
		chosen = linearizability.CheckerFast
	}
	report, err := chosen.Check(model, h, timeout)
	inWindows := false
	needsWindows := chosen != ck.Checker || report.OverBudget && len(enqueues) > 0
	if needsWindows && report.Verdict == linearizability.VerdictOK && report.Judge == linearizability.JudgeMonitor {
		inWindows, err = crossCheckWindows(model, h)
		report.OverBudget = !inWindows
	}
	switch {
	case errors.Is(err, linearizability.ErrCertificate) || chosen.Validate() != nil:
		ck.found.Err = err
		ck.found.Undecided = true
	case err != nil:
		ck.reportViolation("History", "%v", err)
	case report.Verdict == linearizability.VerdictViolation:
		if len(ck.found.Broken) == 0 {
			ck.found.Report = report
		}
		ck.reportViolation("Linearizability", "%d operations on key %q that no order explains", len(report.Core), report.Key)
	case report.Verdict == linearizability.VerdictOK:
		ck.found.Accepted = append(ck.found.Accepted, Accepted{report, answered, inWindows})
	default:
		return false
	}
	return true
}

// fitsPorcupine reports whether Porcupine is likely to finish the whole history with these enqueues.
func fitsPorcupine(enqueues linearizability.History) bool {
	isCrowded := func(op linearizability.Operation) bool {
		open := 0
		for _, other := range enqueues {
			if other.Call <= op.Call && (other.Return >= op.Call || other.Outcome == linearizability.OutcomeUnknown) {
				open++
			}
		}
		return open > maxConcurrent
	}
	return len(enqueues) <= maxCrossChecked && !slices.ContainsFunc(enqueues, isCrowded)
}

// crossCheckWindows gives Porcupine the windows of a history that the fast checker has accepted. It reports
// whether Porcupine accepts them all within its budget. A wrong window is an error of the checkers.
func crossCheckWindows(model linearizability.Model, h linearizability.History) (agreed bool, err error) {
	for window := range windows(h, windowSize) {
		report, err := linearizability.CheckerBoth.Check(model, window, leasedTimeout)
		switch {
		case err != nil:
			return false, err
		case report.Verdict == linearizability.VerdictViolation:
			return false, fmt.Errorf("%w: the checkers disagree on queue %q: the fast checker accepts its history, but this part is not linearizable:\n%v",
				linearizability.ErrCertificate, report.Key, report)
		case report.OverBudget || report.Verdict != linearizability.VerdictOK:
			return false, nil
		}
	}
	return true, nil
}

// note records what was not checked.
func (ck checker) note(format string, arguments ...any) {
	if note := fmt.Sprintf(format, arguments...); !slices.Contains(ck.found.Notes, note) {
		ck.found.Notes = append(ck.found.Notes, note)
	}
}
