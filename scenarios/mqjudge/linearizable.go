package mqjudge

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
	"quorumlab/mq"
)

const (
	// searchTimeout limits the search for a linearization. Histories from simulated runs normally
	// take far less time.
	searchTimeout = 60 * time.Second
	// leasedTimeout limits the search for a linearization if the fast checker cannot decide the
	// history of a queue with leases. A longer search rarely succeeds, and the other invariant
	// checks have already covered the queue.
	leasedTimeout = time.Second
	// maxCrossChecked is the maximum number of messages for which Porcupine checks the whole
	// history. Longer histories nearly always exhaust its step budget, so it checks them a few
	// messages at a time.
	maxCrossChecked = 100
	// maxConcurrent is the maximum number of concurrent publishes for which Porcupine checks the
	// whole history.
	maxConcurrent = 4
)

// leasedQueues checks the linearizability of the queues that are not plain FIFO queues. It runs
// last, because the other rules produce more informative reports.
//
// The model has no clock, so a lease may expire at any time. It treats each priority as a separate
// queue, and does not predict when dead letters arrive or which messages a TTL, a length limit or a
// purge removes. The other rules and the reference implementation cover those behaviours.
func (ck checker) leasedQueues() {
	decidesVerdict := ck.OrdersLeases && len(ck.found.Broken) == 0
	if !decidesVerdict && !ck.alwaysOrders {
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
			ck.note("Queue %q was checked against the queue rules but not for linearizability, because the search timed out.", queue)
			ck.found.Undecided = ck.found.Undecided || ck.Checker == linearizability.CheckerPorcupine
		}
	}
}

func (ck checker) linearizable(model linearizability.Model, h linearizability.History) {
	if decided := ck.decide(model, h, searchTimeout); !decided {
		ck.found.Undecided = true
	}
}

// decide checks whether h is linearizable and records the result. It returns false if the search
// was inconclusive.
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
		needsReport := ck.alwaysOrders && ck.found.Report.Verdict != linearizability.VerdictViolation
		if len(ck.found.Broken) == 0 || needsReport {
			ck.found.Report = report
		}
		ck.reportViolation("Linearizability", "no valid order exists for %s on key %q",
			blameOperations(names.Count(len(report.Core), "operation"), report.Core...), report.Key)
	case report.Verdict == linearizability.VerdictOK:
		ck.found.Accepted = append(ck.found.Accepted, Accepted{report, answered, inWindows})
	default:
		return false
	}
	return true
}

// fitsPorcupine reports whether Porcupine is likely to finish checking a whole history that
// contains the given enqueues.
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

// crossCheckWindows runs Porcupine on small subsets (windows) of a history that the fast checker
// has accepted, and reports whether Porcupine accepts them all within its budget. A window that is
// not linearizable indicates a bug in a checker, and is returned as an error.
func crossCheckWindows(model linearizability.Model, h linearizability.History) (agreed bool, err error) {
	for window := range windows(h, windowSize) {
		report, err := linearizability.CheckerBoth.Check(model, window, leasedTimeout)
		switch {
		case err != nil:
			return false, err
		case report.Verdict == linearizability.VerdictViolation:
			return false, fmt.Errorf("%w: the checkers disagree on queue %q: the fast checker accepts its history, but this window is not linearizable:\n%v",
				linearizability.ErrCertificate, report.Key, report)
		case report.OverBudget || report.Verdict != linearizability.VerdictOK:
			return false, nil
		}
	}
	return true, nil
}

// note records a note about a check that was skipped, ignoring duplicates.
func (ck checker) note(format string, arguments ...any) {
	if note := fmt.Sprintf(format, arguments...); !slices.Contains(ck.found.Notes, note) {
		ck.found.Notes = append(ck.found.Notes, note)
	}
}

// RequireQueueOrder makes the checks verify that every queue is linearizable, and keep the report,
// even if another rule is violated.
func (ev *Evidence) RequireQueueOrder() { ev.alwaysOrders = true }
