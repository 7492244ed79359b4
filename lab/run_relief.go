package lab

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// Under some endless faults, such as a partition in one direction, even a correct protocol may not serve. But
// it must serve again without them. So if answers have stopped, a longer run ends these faults.

// withRelief returns that longer run if the service stands still in it, and otherwise the result.
func (r *Result) withRelief() *Result {
	longest := cmp.Or(r.recovery, r)
	if !longest.stopsUnderDisturbance() {
		return r
	}
	e := longest.plan.relievedAt(longest.plan.Duration).setUp()
	relieved := e.examine(e.judge(e.run()))
	if relieved.Failure.Judge != Live {
		return r
	}
	relieved.Violation += "\nThis run has ended the faults that had no end, to see whether they cause the outage."
	return relieved
}

// stopsUnderDisturbance reports whether a run has passed only because an endless fault may explain its outage.
func (r *Result) stopsUnderDisturbance() bool {
	p := &r.plan
	if p.keepsLength() || p.SafetyOnly || r.Verdict != linearizability.VerdictOK {
		return false
	}
	// Lost data doesn't come back when its fault ends.
	if !slices.ContainsFunc(p.schedule, disturbsForever) || slices.ContainsFunc(p.schedule, schedules.LosesData) {
		return false
	}
	last := r.periods[len(r.periods)-1]
	if _, due := r.serviceDue(); due || r.whyNotDue(last) == "" {
		return false
	}
	unanswered, _ := r.findOutage(last.From, last.Until)
	return unanswered != nil
}

// disturbsForever reports whether a fault has no end, and leaves its machines running. A server that has crashed
// for good may have no code for a restart.
func disturbsForever(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return schedules.IsEndless(f) && (t.Affects != sim.PartPower || t.Stops == "" || t.Triggered)
}

// relievedAt returns the plan of a run in which such faults end at a time, and clients call afterwards.
func (p *plan) relievedAt(end time.Duration) *plan {
	relieved := p.lasting(end + p.Settle + timeToShow)
	relieved.schedule = nil
	for _, f := range p.schedule {
		switch start, _ := f.Window(); {
		case start >= end:
		case disturbsForever(f):
			relieved.schedule = append(relieved.schedule, schedules.Moved(f, start, end))
		default:
			relieved.schedule = append(relieved.schedule, f)
		}
	}
	relieved.Faults = always(relieved.schedule)
	return relieved.withTimeToRecover()
}
