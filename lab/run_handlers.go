package lab

import (
	"slices"

	"quorumlab/internal/history/effects"
	"quorumlab/lab/workload"
	"quorumlab/plots/data"
	"quorumlab/sim"
)

// handledRun is what shows whether two runs with handlers are the same.
type handledRun struct {
	fingerprint uint64
	journal     effects.Journal
}

func (h handledRun) equals(b handledRun) bool {
	return h.fingerprint == b.fingerprint && h.journal.SameStories(b.journal)
}

// simulateHandlers makes a run with handlers, without checks.
func (p plan) simulateHandlers(faults sim.Schedule) handledRun {
	p.schedule = faults
	s := p.withoutChecks().setUp()
	_ = s.run() // a checked run reports the failure
	fingerprint := s.world.Fingerprint()
	s.pluggedIn().Check(workload.End{Faults: faults, Failed: true})
	return handledRun{fingerprint, s.pluggedIn().(messageRecorder).Messages().Journal}
}

// checkHandlers completes the journal of the handlers, before the expectations read it.
func (r *Result) checkHandlers() {
	if r.handlers == nil {
		return
	}
	journal := r.Messages.Journal
	if len(r.plan.schedule) > 0 && journal.HasSeveralKeys() {
		journal.CompareKeys(r.plan.simulateHandlers(nil).journal)
	}
	message, endless := journal.Endless()
	if endless && !slices.ContainsFunc(r.plan.expectations, func(x Expectation) bool { return x.needsGoodEnd }) {
		lifecycle := journal[message]
		r.fail(Class{Judge: Inside, Invariant: handlersReturn}, handlersReturn+": "+lifecycle.BadEnd.Text+":\n"+r.timelineOf(lifecycle))
	}
}

// downtimeRecorder is a driver that knows when its consumers were down, if the schedule doesn't say so.
type downtimeRecorder interface{ Downtimes() []data.Band }

// targetsHandlers reports whether a fault waits for a place in a handler. Its span is longer than what it does.
func (r *Result) targetsHandlers(f sim.Fault) bool { return r.handlers != nil && isCrashPoint(f) }
