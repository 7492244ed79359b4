package lab

import (
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// controlFor returns the known-correct implementation to compare with protocol p, or nil if there
// is none. Services that have their own clients, and workloads without a state machine, cannot run
// on another protocol.
func (s Scenario) controlFor(f Replay, p Protocol) *control {
	if s.control != nil {
		return s.control
	}
	if of := f.scenarioFrom(s).draft(f.Seed); p.Scenario != "" || of.Workload.Machine == nil || of.Workload.Machine() == nil {
		return nil
	}
	other := Raft
	if p.is(Raft) {
		other = Paxos
	}
	// Give the known-correct protocol p's guarantees, so that it is subjected to the same faults
	// and membership changes.
	other.Reconfigures = false
	other.Repairs = false
	other.Guarantees = p.Promises()
	return &control{other.Family, func(f Replay) (bool, error) {
		f.Schedule = p.translated(f.Schedule)
		return f.Passes(s, other), nil
	}}
}

// Passes runs the replay on protocol p and reports whether the verdict is ok.
func (r Replay) Passes(base Scenario, p Protocol) bool {
	return r.Run(base, p).Verdict == linearizability.VerdictOK
}

// trigger repeats the run and returns the kind of event, such as a message type, at which an
// invariant was violated. Two runs that violate the same invariant at different kinds of event may
// be showing different bugs. It returns "" if the failure was not caused by a specific event.
func (r *Result) trigger() (event string) {
	if r.Failure.Judge != Inside {
		return ""
	}
	e := r.plan.setUp()
	e.world.Observe(sim.ObserverFunc(func(e *sim.Event) {
		switch e.Kind {
		case sim.Delivered:
			event = MessageName(e.Message)
		case sim.Expired:
			event = "a timer"
		case sim.Synced:
			event = "a sync"
		case sim.Started:
			event = "a start"
		}
	}))
	if e.run() == nil {
		return "" // the violation was found by a check at the end of the run
	}
	return event
}
