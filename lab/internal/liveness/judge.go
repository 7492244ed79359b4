package liveness

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/sim"
)

// Finding is the result of the liveness check for a run.
type Finding struct {
	// Overdue is the first outage after the final liveness deadline, or nil. It is the clearest
	// evidence of a failure.
	Overdue *Outage
	// Others lists any other outages, which occurred either while enough servers were healthy or at
	// the end of the run.
	Others []Outage
	// Resumed reports whether the service was shown to be working at the end of the run.
	Resumed bool
	// Doubt explains why Resumed is false even though no outage was found. It may be empty.
	Doubt string
}

// Outage is an interval during which the service should have responded to clients but did not.
type Outage struct {
	Text      string
	Operation *workload.Operation // operation that demonstrates the outage, or nil
	Deadline  time.Duration       // time from which Operation needed a response; zero if it always did
	Until     time.Duration       // end of the period in which the outage was observed
	MayBeSlow bool                // a correct service could be this slow, so a longer run must confirm the outage
}

// Judge runs the liveness check and returns its findings.
func (r *Run) Judge() Finding {
	from, due := r.DueFrom()
	var f Finding
	switch {
	case r.OwnClients: // the workload's driver decides whether its clients have finished
	case due:
		f.Overdue = r.pendingFrom(from)
		if f.Overdue != nil {
			f.Overdue.Deadline = from
		}
	case r.IsPrograms:
		f.Overdue = r.pendingWithoutLostServers()
	}
	if len(r.Operations) == 0 || len(r.Periods) == 0 {
		return f
	}
	for _, p := range r.periodsToCheck(due) {
		if outage := r.pendingIn(p); outage != nil && r.Excuse(p) == "" {
			f.Others = append(f.Others, *outage)
		}
	}
	if f.Overdue == nil && f.Others == nil {
		return r.checkEnd(from, due)
	}
	return f
}

func (r *Run) periodsToCheck(due bool) []sim.Period {
	switch {
	case r.WhileFaulty == NoPeriod, r.WhileFaulty == PeriodsUnlessDue && due:
		return nil
	case due && !r.allowsUnluckyOperations():
		// Skip the last period, which the stricter check of the liveness deadline covers.
		return r.Periods[:len(r.Periods)-1]
	}
	return r.Periods
}

// checkEnd determines whether the service had recovered by the end of a run in which no outage was
// found.
func (r *Run) checkEnd(from time.Duration, due bool) Finding {
	const unchecked = "Liveness was not checked at the end of the run, because "
	if !due {
		last := r.lastPeriod()
		if excuse := r.Excuse(last); excuse != "" && !r.servesAfterChange(last) {
			return Finding{Doubt: unchecked + excuse}
		}
		from = r.deadlineIn(last)
	}
	isStuck := func(o workload.Operation) bool { return isUnknown(&o) && o.Ended >= from && r.clockSteps(&o) }
	switch stuck := slices.IndexFunc(r.Operations, isStuck); {
	case r.AnsweredBetween(from, r.Length), due && (r.EndedCalm || r.OwnClients):
		return r.checkRejections(from)
	case stuck >= 0 && !r.OwnClients:
		// Either the service or the clients have stalled, and only a new client can tell which.
		const text = "no operation succeeded after %v, and an operation issued at %v was pending when its client's clock changed"
		outage := r.outage(&r.Operations[stuck], text, from, r.Operations[stuck].Called)
		outage.MayBeSlow = true
		return Finding{Others: []Outage{*outage}}
	case r.NeedsLateCalls:
		return Finding{Doubt: unchecked + "the clients stop too soon after the last fault. Increase the duration or, if the clients list their Calls, add later calls."}
	}
	return Finding{}
}

// checkRejections concludes that the service has recovered, unless it rejected all writes or all
// reads after the given time.
func (r *Run) checkRejections(from time.Duration) Finding {
	for _, kind := range []Kind{Write, Read} {
		switch first := r.firstFinalRejection(from, kind); {
		case first == nil || r.OwnClients:
		case r.ForbidsRefusal:
			outage := r.outage(first, "all %ss issued after the liveness deadline of %v were rejected", kind, from)
			return Finding{Others: []Outage{*outage}}
		default:
			return Finding{Doubt: fmt.Sprintf("All %ss were rejected at the end of the run, so the service may not have recovered.", kind)}
		}
	}
	return Finding{Resumed: true}
}

// outage returns an Outage that lasts until the end of the run.
func (r *Run) outage(o *workload.Operation, format string, arguments ...any) *Outage {
	return &Outage{Text: fmt.Sprintf(format, arguments...), Operation: o, Until: r.Length, MayBeSlow: r.MayBeSlow}
}

// StopsWithExcuse reports whether responses stopped at the end of the run while a fault that could
// explain the outage was still active.
func (r *Run) StopsWithExcuse() bool {
	last := r.lastPeriod()
	if _, due := r.DueFrom(); due || r.Excuse(last) == "" {
		return false
	}
	unanswered, _ := r.findOutage(last.From, last.Until)
	return unanswered != nil
}

func (r *Run) lastPeriod() sim.Period { return r.Periods[len(r.Periods)-1] }
