package lab

import (
	"cmp"
	"strings"
	"time"

	"quorumlab/lab/internal/liveness"
	"quorumlab/linearizability"
)

// livenessFailure is the class of a service that doesn't answer when it has to.
var livenessFailure = Class{Judge: Live, Invariant: "Liveness"}

// forLiveness returns the run as package liveness judges it.
func (r *Result) forLiveness() *liveness.Run {
	p := &r.plan
	run := &liveness.Run{
		Operations: r.Operations,
		KindOf:     r.commands.kindOf,
		Faults:     r.Faults,
		Hits:       r.hits,
		Periods:    r.periods,
		Length:     r.Length,
		EndedCalm:  r.endedCalm,
		Service:    p.service(),
		Limits:     p.limits(),
		Rules:      p.liveness,
	}
	run.NeedsUnknown = run.NeedsUnknown || r.driverServers
	for _, members := range r.requests.members {
		run.Changes = append(run.Changes, liveness.Members{Servers: members, Needed: p.neededOf(len(members))})
	}
	return run
}

func (k commandKinds) kindOf(input linearizability.Input) liveness.Kind {
	switch k.accessOf(input) {
	case readAccess:
		return liveness.Read
	case writeAccess:
		return liveness.Write
	}
	return ""
}

// livenessDeadline returns the time from which every operation of the run needed an answer, or false if there is none.
func (r *Result) livenessDeadline() (from time.Duration, due bool) { return r.forLiveness().DueFrom() }

// isExcusedAtEnd reports whether a correct protocol might not serve at the end of the run.
func (r *Result) isExcusedAtEnd() bool {
	return r.forLiveness().Excuse(r.periods[len(r.periods)-1]) != ""
}

// judgeLiveness returns what a run without a violation shows about liveness.
func (r *Result) judgeLiveness() liveness.Finding {
	switch {
	case r.Violation != "" || r.Err != nil || !r.plan.mustRespond:
	case !r.plan.SafetyOnly:
		return r.forLiveness().Judge()
	case len(r.Operations) > 0:
		return liveness.Finding{Doubt: "Liveness was not checked at the end, because SafetyOnly is set."}
	}
	return liveness.Finding{}
}

// recordOutage records a violation, or a missed time limit that simulateStandstill has to examine. The outage may be nil.
func (r *Result) recordOutage(o *liveness.Outage) {
	if o == nil || r.Violation != "" {
		return
	}
	text := livenessFailure.Invariant + ": " + r.Protocol.hosts().Replace(o.Text)
	var unanswered *Operation
	if o.Operation != nil {
		unanswered = new(*o.Operation)
		text += r.explainUnanswered(*unanswered)
	}
	text += "\n" + strings.Join(r.States, "\n")
	if o.MayBeSlow {
		r.excuse(slowness{class: livenessFailure, text: text, unanswered: unanswered, until: o.Until})
		return
	}
	r.fail(livenessFailure, text)
	r.Unanswered = unanswered
}

// recordPeriods records the other outages, or else whether service has resumed.
func (r *Result) recordPeriods(found liveness.Finding) {
	for _, o := range found.Others {
		r.recordOutage(&o)
	}
	switch {
	case r.Violation != "" || r.TooSlow != "":
	case found.Resumed:
		r.checks.Resumed = 1
	case found.Doubt != "":
		r.checks.AddNote(found.Doubt)
	}
}

// slowness is a missed time limit that is not yet a violation.
type slowness struct {
	class      Class
	text       string
	unanswered *Operation    // or nil
	until      time.Duration // the end of the period in which it was seen
}

// excuse records a missed time limit, if it is the first.
func (r *Result) excuse(s slowness) {
	if r.slow == nil || r.slow.until < s.until {
		r.slow = &s
	}
	firstLine, _, _ := strings.Cut(visible(s.text), "\n")
	r.TooSlow = cmp.Or(r.TooSlow, firstLine)
}

// checkServers reports a membership change that does not complete, or a server that does not
// catch up, although all faults ended long enough ago. Under an endless fault, it may only be slow.
func (r *Result) checkServers() {
	if r.Violation != "" || !r.plan.mustRespond {
		return
	}
	_, due := r.livenessDeadline()
	if _, ends := r.plan.limits().AfterFaults(r.Faults); !ends {
		if r.behind != "" && !r.isExcusedAtEnd() {
			r.excuse(slowness{class: Class{Live, "Left Behind"}, text: r.behind, until: r.Length})
		}
		return
	}
	if !due {
		return
	}
	if r.membershipStuck != "" {
		r.violate(Class{Judge: Live, Invariant: "Administrator"}, r.membershipStuck)
	}
	if r.behind != "" {
		r.violate(Class{Judge: Live, Invariant: "Left Behind"}, r.behind)
	}
}
