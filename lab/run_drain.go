package lab

// A lost message can be detected only once the queues are empty. If a run reaches its time limit before
// then, a follow-up run repeats it and continues with hurrying consumers. The follow-up run completes the
// checks, but its events become the result only if it has a violation. A replay or a link needs no record
// of the drain, because its run leads to the same follow-up run.

// setPace sets the run's time limit, and the time at which the consumers begin to hurry.
func (s *simulation) setPace(driver pacedDriver) {
	p := s.plan
	s.timeLimit = p.timeLimit(driver)
	if !p.drainsAtEnd {
		driver.KeepPace(never)
		return
	}
	driver.KeepPace(s.timeLimit)
	s.timeLimit += p.length() - p.Duration + p.extraDrain
}

// needsDrain reports whether the clients have not finished, and hurrying consumers might finish.
func (s *simulation) needsDrain() bool {
	if s.timeLimit == 0 || s.plan.drainsAtEnd || s.driver.Done() {
		return false
	}
	h := handlersOf(s.pluggedIn())
	if h == nil || !h.HandlersAreBusy() {
		return true
	}
	canTakeOver, _ := queueClientsOf(s.pluggedIn()).divertsFromHandlers()
	return canTakeOver
}

// simulateDrain completes the checks of a run that ended at its time limit. It returns the checker of the
// follow-up run if that run has a violation. Otherwise, it copies that run's verdict to r, and returns r.
func (s *simulation) simulateDrain(r *runChecker) *runChecker {
	if r.Violation != "" || r.Err != nil {
		return r
	}
	longer := s.plan.withDrain().setUp()
	drained := longer.judge(longer.run())
	if drained.Violation != "" {
		drained.undrained = r.Result
		return drained
	}
	r.drained, r.isCutShort = drained, true
	_, diverts := queueClientsOf(s.pluggedIn()).divertsFromHandlers()
	r.hasEffectsAtRisk = diverts && r.Messages.AtRisk > 0
	r.Verdict, r.Err = drained.Verdict, drained.Err
	r.TooSlow, r.slow = drained.TooSlow, drained.slow
	r.extent, r.historyCheck = drained.extent, drained.historyCheck
	r.tolerated.add(drained.tolerated...)
	checkedOperations := r.checks.Linearizable
	r.checks = drained.checks
	r.checks.Linearizable = checkedOperations
	r.checks.AddNote(reachedTimeLimit)
	return r
}
