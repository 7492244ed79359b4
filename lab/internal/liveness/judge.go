package liveness

import (
	"fmt"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/sim"
)

// Finding is what a run shows about liveness.
type Finding struct {
	// Overdue is the first outage once service was due for good, or nil. It is the plainest failure.
	Overdue *Outage
	// Others are in periods with enough healthy servers, or at the end of the run.
	Others []Outage
	// Resumed means that the end of the run shows a working service.
	Resumed bool
	// Doubt says why it doesn't show that, although there is no outage. It may be empty.
	Doubt string
}

// Outage is a time in which a service owed answers, and didn't give them.
type Outage struct {
	Text      string
	Operation *workload.Operation // that shows it, or nil
	Until     time.Duration       // the end of the period in which it was seen
	MayBeSlow bool                // a correct service might be that slow, so only a longer run can tell
}

// Judge judges the run.
func (r *Run) Judge() Finding {
	from, due := r.DueFrom()
	var f Finding
	switch {
	case r.OwnClients: // their driver knows whether they are done
	case due:
		f.Overdue = r.pendingFrom(from)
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
		return r.Periods[:len(r.Periods)-1] // the last one has had the stricter check
	}
	return r.Periods
}

// checkEnd says whether the end of a run without an outage shows that service has resumed.
func (r *Run) checkEnd(from time.Duration, due bool) Finding {
	const unchecked = "Liveness was not checked at the end, because "
	if !due {
		last := r.lastPeriod()
		if excuse := r.Excuse(last); excuse != "" {
			return Finding{Doubt: unchecked + excuse}
		}
		from = r.deadlineIn(last)
	}
	switch {
	case r.AnsweredBetween(from, r.Length), due && (r.EndedCalm || r.OwnClients):
		return r.checkRejections(from)
	case r.NeedsLateCalls:
		return Finding{Doubt: unchecked + "the clients stop too soon after the last fault. Set a longer duration."}
	}
	return Finding{}
}

// checkRejections finds that service has resumed, unless all writes or all reads are refused from a time on.
func (r *Run) checkRejections(from time.Duration) Finding {
	for _, kind := range []Kind{Write, Read} {
		switch first := r.firstFinalRejection(from, kind); {
		case first == nil || r.OwnClients:
		case r.ForbidsRefusal:
			outage := r.outage(first, "all %ss called after %v, when service was due, were refused", kind, from)
			return Finding{Others: []Outage{*outage}}
		default:
			return Finding{Doubt: fmt.Sprintf("All %ss were refused at the end, so service may not have resumed.", kind)}
		}
	}
	return Finding{Resumed: true}
}

// outage returns one that lasts until the end of the run.
func (r *Run) outage(o *workload.Operation, format string, arguments ...any) *Outage {
	return &Outage{Text: fmt.Sprintf(format, arguments...), Operation: o, Until: r.Length, MayBeSlow: r.MayBeSlow}
}

// StopsWithExcuse reports whether answers have stopped at the end, where a fault that goes on may explain that.
func (r *Run) StopsWithExcuse() bool {
	last := r.lastPeriod()
	if _, due := r.DueFrom(); due || r.Excuse(last) == "" {
		return false
	}
	unanswered, _ := r.findOutage(last.From, last.Until)
	return unanswered != nil
}

func (r *Run) lastPeriod() sim.Period { return r.Periods[len(r.Periods)-1] }
