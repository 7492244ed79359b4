package lab

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"quorumlab/internal/history/evidence"
	"quorumlab/lab/internal/schedules"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// A run whose clients stop soon after the last fault can't show that the service recovers. It is then
// repeated with clients that go on for longer. Both runs have the same events up to Duration. The result
// is that of the first, so no measure has the further operations, unless the longer run fails.

// withRecovery returns the result with the evidence of the longer run, or that run if it fails.
func (r *Result) withRecovery() *Result {
	if !r.needsRecovery() || r.plan.judgesOwnRecovery() {
		return r
	}
	planned := r.plan.withTimeToRecover()
	if r.Messages != nil { // Porcupine has just seen most of the same windows
		planned.checker = cmp.Or(planned.checker, linearizability.CheckerFast)
	}
	e := planned.setUp()
	longer := e.examine(e.judge(e.run()))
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

// needsRecovery reports whether a run has passed without enough calls after service was due.
func (r *Result) needsRecovery() bool {
	p := &r.plan
	if p.keepsLength() || r.Verdict != linearizability.VerdictOK || r.endedCalm || !p.hasClients() {
		return false
	}
	from, _ := p.recoveryFrom()
	if p.Workload.Driver != nil { // its clients go on until their work is done
		return !p.isSwarm && p.Duration < from
	}
	late := len(r.Operations) - significantCalls
	return late < 0 || r.Operations[late].Called < from || p.Duration < from+stillServing
}

// judgesOwnRecovery reports whether the checker of the protocol needs no longer run, like that of the exercises.
func (p *plan) judgesOwnRecovery() bool {
	if p.protocol.Invariants == nil {
		return false
	}
	_, ok := p.protocol.Invariants().(interface{ JudgesRecovery() })
	return ok
}

// keepsLength reports whether no longer run may follow.
func (p *plan) keepsLength() bool {
	return p.purpose == forStudy || p.replayed || p.hasPrograms || p.interactive
}

// recoveryFrom returns when service is due. If a fault never ends, the other servers may still have to serve.
func (p *plan) recoveryFrom() (from time.Duration, ends bool) {
	from, ends = p.serviceDue(p.schedule)
	if !ends {
		reached := slices.DeleteFunc(slices.Clone(p.schedule), schedules.BeginsAfter(p.length()))
		from = schedules.LastChange(reached) + p.Settle
	}
	return from, ends
}

// withTimeToRecover returns the plan of a run whose clients call after service is due. If they are
// too slow for that, or have only a list of calls, it adds a client.
func (p *plan) withTimeToRecover() *plan {
	from, _ := p.recoveryFrom()
	wait := timeToCall(p.Clients)
	switch {
	case wait < longestWaitForCall:
		if sessions, _ := totalLoad(p.Clients); sessions > 0 && p.Workload.Driver == nil {
			wait += max(0, p.timeout()-timeToShow/2) // a session calls again only when it has given up
		}
		return p.lasting(max(p.Duration, from+wait))
	case p.Workload.Driver != nil:
		return p.lasting(max(p.Duration, from+timeToShow))
	}
	from = max(from, p.Duration)
	var added Load
	for i := range expectedCalls {
		added.Calls = append(added.Calls, Call{At: from + timeToShow*time.Duration(i)/expectedCalls, Number: i + 1})
	}
	return p.lasting(from+timeToShow, added)
}

// lengthenForPrograms gives a test of programs the time to recover at once. Their runs are too expensive to repeat.
func (d *draft) lengthenForPrograms() {
	if from, ends := d.recoveryFrom(); ends && d.hasPrograms && d.purpose == forTest && !d.replayed {
		wait := timeToCall(d.Clients)
		if sessions, rate := totalLoad(d.Clients); sessions == 0 && rate == 0 {
			wait = timeToShow
		}
		d.Duration = max(d.Duration, from+wait+max(d.timeout()-patience, 0))
	}
}

const (
	expectedCalls      = 20 // then no client calls in one of e^20 runs
	longestWaitForCall = 10 * time.Minute
)

// timeToCall returns how long it may take until some client calls.
func timeToCall(clients []Load) time.Duration {
	rate := 0.0
	for _, l := range clients {
		if l.Calls == nil {
			rate += l.Rate + float64(l.Sessions)/max(l.Think, time.Millisecond).Seconds()
		}
	}
	seconds := min(expectedCalls/rate, longestWaitForCall.Seconds())
	return max(timeToShow, time.Duration(seconds*float64(time.Second)))
}

// evidenceWithRecovery returns the evidence of the longer run. It counts only the operations of the
// first one, unless those show too little.
func (r *Result) evidenceWithRecovery() evidence.Evidence {
	e := r.recovery.Evidence()
	r.addExpectations(&e)
	switch own := r.countOperations(); {
	case own.WritesConfirmed > 0 && own.ReadsAnswered > 0:
		e.Operations = own
		e.Linearizable = maps.Clone(r.checks.Linearizable)
	case own.Answered == 0 && e.Answered > 0:
		e.AddNote("Operations were answered only in the check of recovery, after the end of the run. Set a longer duration.")
	}
	isLate := func(h sim.Hit) bool { return schedules.BeginsAfter(r.plan.Duration)(h.Fault) && !isRepair(h.Fault) }
	if slices.ContainsFunc(r.recovery.hits, isLate) {
		e.AddNote("Only the check of recovery saw a fault that begins after the end of the run. Set a longer duration to measure it.")
	}
	return e
}

// bites calls the scenario's Bites. It is enough if the longer run has exercised the scenario.
func (r *Result) bites() error {
	err := r.Scenario.Bites(r)
	if _, broken := errors.AsType[*callbackError](err); broken {
		return err
	}
	if err != nil && r.recovery != nil && r.Scenario.Bites(r.recovery) == nil {
		return nil
	}
	return err
}
