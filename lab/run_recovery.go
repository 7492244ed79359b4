package lab

import (
	"cmp"

	"quorumlab/lab/internal/liveness"
	"quorumlab/linearizability"
)

// A run whose clients stop soon after the last fault can't show that the service recovers. It is then
// repeated with clients that go on for longer. Both runs have the same events up to Duration. The result
// is that of the first, so no measure has the further operations, unless the longer run fails.

// simulateRecovery returns the result with the evidence of the longer run, or that run if it fails.
func (r *Result) simulateRecovery() *Result {
	if !r.needsRecovery() || r.plan.judgesOwnRecovery() {
		return r
	}
	planned := r.plan.withTimeToRecover()
	if r.Messages != nil && !planned.requiresPorcupine { // it has just seen most of the same windows
		planned.checker = linearizability.CheckerFast
	}
	longer := planned.simulateLonger()
	switch longer.Verdict {
	case linearizability.VerdictViolation:
		return longer
	case linearizability.VerdictOK:
		r.recovery = longer
		r.TooSlow = cmp.Or(r.TooSlow, longer.TooSlow)
	default:
		r.checks.AddNote("A longer run was to show that the service recovers, but got no verdict.")
	}
	return r
}

// simulateRelief returns a longer run without the endless faults if the service stands still in it, and otherwise the
// result. Under some such faults, such as a partition in one direction, even a correct protocol may not serve. But it
// must serve again without them.
func (r *Result) simulateRelief() *Result {
	longest := cmp.Or(r.recovery, r)
	if !longest.needsRelief() {
		return r
	}
	p := &longest.plan
	planned := p.variant(liveness.Relieved(p.schedule, p.Duration), p.Duration+p.Settle+recoveryMargin)
	planned.Faults = always(planned.schedule)
	relieved := planned.withTimeToRecover().simulateLonger()
	if relieved.Failure.Judge != Live {
		return r
	}
	relieved.Violation += "\nThis run has ended the faults that had no end, to see whether they cause the outage."
	return relieved
}

// needsRelief reports whether a run has passed only because an endless fault may explain its outage.
func (r *Result) needsRelief() bool {
	p := &r.plan
	if !p.mayLengthen || p.SafetyOnly || r.Verdict != linearizability.VerdictOK {
		return false
	}
	return liveness.CanRelieve(p.schedule) && r.forLiveness().StopsWithExcuse()
}

// simulateLonger makes the run of a variant. The user has not described it, so it has no expectations.
func (p *plan) simulateLonger() *Result {
	s := p.setUp()
	failure := s.run()
	return s.simulatePostRunChecks(s.judge(failure))
}

// needsRecovery reports whether a run has passed without enough calls after service was due.
func (r *Result) needsRecovery() bool {
	p := &r.plan
	if !p.checksRecovery || r.Verdict != linearizability.VerdictOK || r.endedCalm || !p.hasClients() {
		return false
	}
	from, _ := p.recoveryFrom()
	if p.Workload.Driver != nil { // its clients go on until their work is done
		return p.Duration < from
	}
	late := len(r.Operations) - liveness.SignificantCalls
	return late < 0 || r.Operations[late].Called < from || p.Duration < from+stillServing
}

// recoveryJudge is implemented by Invariants that need no longer run, like those of the exercises.
type recoveryJudge interface{ JudgesRecovery() }

func (p *plan) judgesOwnRecovery() bool {
	if p.protocol.Invariants == nil {
		return false
	}
	_, ok := p.protocol.Invariants().(recoveryJudge)
	return ok
}
