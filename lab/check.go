package lab

import "quorumlab/internal/measure/served"

// runChecker derives the verdict of a finished simulation, and records it in the embedded Result.
// It holds the state that only the checks need. A Result may be kept for a long time, so it must
// never refer to its checker, which would keep the whole simulation alive.
type runChecker struct {
	*Result
	sim *simulation

	// The state of the servers at the end of the run; see checkServers.
	membershipStuck string // description of an overdue membership change, or empty
	behind          error  // describes a server that has not caught up; may be nil

	// What a custom driver reported. These fields are zero until the driver has checked its history.
	driverJudgesRecovery bool        // whether the driver has liveness checks that replace ours
	hasQueueDriver       bool        // whether the clients are the built-in queue clients
	startDelay           served.Span // when those clients' producers waited for the clients to connect

	// faultFreeEffects lists the effects of the fault-free run. It is nil unless checkHandlers has
	// found that an expected effect seems to be misspelt in a run with faults.
	faultFreeEffects []string

	// These fields link a run that ended at its time limit with its follow-up run; see simulateDrain.
	drained   *runChecker // the follow-up run, if it had no violation
	undrained *Result     // the original run, if this follow-up run has a violation
	// hasEffectsAtRisk reports whether the follow-up run may have acknowledged a message that would otherwise
	// have reached a handler, so that the handlers' effects in that run prove nothing.
	hasEffectsAtRisk bool

	// slow is the latest missed liveness deadline, or nil. Only simulateStandstill may turn it into a
	// violation.
	slow *slowness
}

// historyCheck records how the check of a run's history went, apart from its verdict.
type historyCheck struct {
	hadOrder bool // whether the servers reported the order in which they applied the writes
	wasBrief bool // whether the linearizability search was limited to a few steps per operation
	gaveUp   bool // whether that search reached one of its limits

	whyNoVerdict string // why a queue's history has no verdict, if known
}
