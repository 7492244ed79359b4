package lab

import "errors"

// After the run that the user described, a seed may need follow-up runs. They all obey one rule, which
// docs/trust/evidence.md states with its exceptions, and TestEachKindOfRunFollowsTheRule enforces:
//
//   - A run that tests the service reports its panics, violated invariants and wrong responses. It
//     passes its result to isUnsafeIn, or it asks isUnsafe whether it needs a result at all.
//   - A control run only helps to interpret another run, and reports nothing. It removes faults or
//     reorders messages, and the user's faults may exist to keep a server away from unfinished code.

// simulateFurtherChecks performs the follow-up checks. If a follow-up run fails, it returns the
// result of that run, and otherwise it returns the checked result. Follow-up runs do not affect the
// events or metrics in that result.
func (s *simulation) simulateFurtherChecks(checked *runChecker) *Result {
	r := s.simulatePostRunChecks(checked)
	r = simulateProbes(r)
	r = simulateRecovery(r)
	r = simulateRelief(r)
	r = simulateOpenLoop(r)
	simulateRequestsAlone(r)
	simulateWithoutFaults(r)
	r.requireTestedExpectations()
	r.explainAmnesia()
	r.explainAssumptions()
	return r
}

// simulatePostRunChecks performs the follow-up checks that continue this simulation rather than
// starting a new one.
func (s *simulation) simulatePostRunChecks(r *runChecker) *Result {
	s.world.StopObserving()
	s.world.Watch(s.watch)
	// StopObserving has removed the checkers' observers too. The invariants must still see crashes,
	// but the starvation check has finished.
	s.observeStops()
	s.starvation = nil
	if failed := s.simulateFinalReads(r.Result); failed != r.Result {
		return failed
	}
	s.simulateStandstill(r)
	return r.Result
}

// isUnsafeIn reports whether a follow-up run has a violation other than of liveness, even if its report
// names a liveness violation that followed. It adds the violations that the run tolerated to r.
func (r *Result) isUnsafeIn(followUp *Result) bool {
	r.tolerated.add(followUp.tolerated...)
	if followUp.Violation == "" {
		return false
	}
	return followUp.Failure.Judge != Live || followUp.details.noticedUnsafe
}

// isUnsafe reports whether a run that has no result yet has panicked or violated an invariant. The
// failure argument is the error that ended the run, if any.
func (s *simulation) isUnsafe(failure error) bool {
	hasFailed := failure != nil && !errors.Is(failure, errGivenUp)
	if hasFailed || s.noticedUnsafe() {
		return true
	}
	return s.invariants != nil && s.invariants.CheckAll() != nil
}

// noticedUnsafe reports whether the run has continued after a panic or a violated invariant.
func (s *simulation) noticedUnsafe() bool {
	brokeInvariant := s.revealed != nil && s.revealed.Broken != nil
	return brokeInvariant || s.world.Panicked() != nil
}

// failsByPanic fails r if a panic or a malformed response has occurred in the stall test, and reports
// whether it did so. That test may use an unchecked run, so it ignores the invariants and the history.
func (w *waiter) failsByPanic(r *runChecker) bool {
	switch panicked := w.sim.world.Panicked(); {
	case stackOf(w.failure) != nil:
		r.recordFailure(w.failure)
	case panicked != nil:
		r.recordPanic(panicked)
	default:
		return false
	}
	r.TooSlow = ""
	r.Violation += "\nThe service had missed a liveness deadline, so the run was continued without load."
	return true
}
