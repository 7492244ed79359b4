package lab

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"quorumlab/sim"
)

// An expectation is written for certain faults. Without its partition, a minority answers, and "no answers" is broken
// for a reason that is no bug.

// premise is what a broken expectation is about.
type premise struct {
	scope  scope
	plan   *plan
	faults sim.Schedule
	until  time.Duration // the end of the span, which a replay needs to show that a bug is fixed
}

// premise returns what a smaller run has to keep. Only the user knows which faults an expectation is about, so all
// stay that can have mattered. A Check can't be about the faults that a swarm has drawn. Those may go, if a control shows
// that correct code passes without them.
func (r *Result) premise(controlled bool) premise {
	broken := r.brokenExpectations()
	if r.Failure.Judge != Expected || len(broken) == 0 || broken[0].scope == anyRun {
		return premise{}
	}
	x, p := broken[0], &r.plan
	dropsDrawn := controlled && p.spotChecks && !x.isTimed() && containsAll(r.Faults, p.listedFaults)
	_, end := x.span.Window()
	kept := slices.DeleteFunc(slices.Clone(r.Faults), func(f sim.Fault) bool {
		start, _ := f.Window()
		isLater := end > 0 && start >= end && start > x.At
		return isLater || dropsDrawn && !slices.Contains(p.listedFaults, f)
	})
	return premise{x.scope, p, kept, min(cmp.Or(end, p.Duration), p.Duration)}
}

// isKept is the precondition that a run has the premise.
func (p premise) isKept(candidate *plan, faults sim.Schedule) bool {
	if p.scope == anyRun {
		return true
	}
	sameCluster := candidate.Servers == p.plan.Servers && reflect.DeepEqual(candidate.Config, p.plan.Config)
	if p.scope == thisRun && (candidate.Duration != p.until || !reflect.DeepEqual(candidate.Clients, p.plan.Clients)) {
		return false
	}
	return sameCluster && candidate.Duration >= p.until && containsAll(faults, p.faults)
}

func containsAll(faults, some sim.Schedule) bool {
	return !slices.ContainsFunc(some, func(f sim.Fault) bool { return !slices.Contains(faults, f) })
}

// blamesHandler reports whether a run has failed because of a queue's handlers. Another protocol is no
// control then: it runs the same handlers, and passes only by the luck of its timing.
func (r *Result) blamesHandler() bool {
	_, panicked := r.panickedMessage()
	return panicked || r.checkBlamesHandler || r.violationHasMessageTimeline()
}

// keepsHandlers returns the precondition that each consumer with a handler stays. Without it, a message may expire or
// be dropped, whatever the handler does.
func (r *Result) keepsHandlers() precondition {
	isGone := func(p *plan, number int) bool { return number > len(p.Clients) || p.Clients[number-1].Silent() }
	return precondition{met: func(p *plan, _ sim.Schedule) bool {
		return !slices.ContainsFunc(r.handlers.HandlerClients(), func(n int) bool { return isGone(p, n) && !isGone(&r.plan, n) })
	}}
}
