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

// missedCrashPoint returns the first one that has struck no handler, or nil.
func (r *Result) missedCrashPoint() sim.Fault {
	if r.handlers == nil {
		return nil
	}
	for _, f := range r.plan.schedule { // r.Faults has them as they were aimed afterwards
		struck := func(h sim.Hit) bool { return h.Fault == f && len(h.Machines) > 0 }
		if isCrashPoint(f) && !slices.ContainsFunc(r.hits, struck) {
			return f
		}
	}
	return nil
}

var errMissedCrash = errors.New("the replay has no verdict, because one of its crashes did not happen")

// requireCrashPoints takes the verdict from a replay that has passed without one of them.
func (r *Result) requireCrashPoints() {
	if missed := r.missedCrashPoint(); missed != nil && r.Verdict == linearizability.VerdictOK {
		r.Verdict = linearizability.VerdictUnknown
		r.Err = fmt.Errorf("%w (%v). If the handler has changed, run the test without -schedule", errMissedCrash, missed)
	}
}

// recordOfHit is recordOf, and also knows the lines of the handlers.
func (r *Result) recordOfHit(h sim.Hit) evidence.Fault {
	if line := sourceLineOf(h.Fault); line != "" && r.handlers != nil && !r.handlers.HandlersReached(line) {
		return evidence.Fault{Obstacle: evidence.InSchedule, Why: "No handler has called its Job in that line. Change After."}
	}
	return recordOf(h)
}

// sourceLineOf returns the line after which a fault strikes, if it names one.
func sourceLineOf(f sim.Fault) string {
	if !isCrashPoint(f) {
		return ""
	}
	return reflect.ValueOf(f).FieldByName("After").String()
}
