package lab

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"quorumlab/internal/history/evidence"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

func isCrashPoint(f sim.Fault) bool { return sim.TraitsOf(f).OnlyPrograms }

// missedCrashPoint returns the first scheduled crash point fault that did not interrupt any
// consumer handler, or nil if there is no such fault.
func (r *Result) missedCrashPoint() sim.Fault {
	if r.handlers == nil {
		return nil
	}
	for _, f := range r.plan.schedule { // not r.Faults, whose crash points World.Aimed has rewritten
		struck := func(h sim.Hit) bool { return h.Fault == f && len(h.Machines) > 0 }
		if isCrashPoint(f) && !slices.ContainsFunc(r.hits, struck) {
			return f
		}
	}
	return nil
}

var errMissedCrash = errors.New("the replay has no verdict, because one of its crash points was never reached")

// requireCrashPoints changes the verdict of a passing replay to unknown if one of its crash point
// faults never fired, because the replay then did not repeat the original run.
func (r *Result) requireCrashPoints() {
	if missed := r.missedCrashPoint(); missed != nil && r.Verdict == linearizability.VerdictOK {
		r.Verdict = linearizability.VerdictUnknown
		r.Err = fmt.Errorf("%w (%v); if the handler has changed, run the test without -schedule", errMissedCrash, missed)
	}
}

// recordOfHit is like recordOf, but also reports a crash point fault that names a source line that
// no consumer handler reached.
func (r *Result) recordOfHit(h sim.Hit) evidence.Fault {
	if line := sourceLineOf(h.Fault); line != "" && r.handlers != nil && !r.handlers.HandlersReached(line) {
		return evidence.Fault{Obstacle: evidence.InSchedule, Why: "No handler called a Job method on that line. Change the After field."}
	}
	return recordOf(h)
}

// sourceLineOf returns the source line after which a crash point fault fires, or "" if f does not
// specify a line.
func sourceLineOf(f sim.Fault) string {
	if !isCrashPoint(f) {
		return ""
	}
	return reflect.ValueOf(f).FieldByName("After").String()
}
