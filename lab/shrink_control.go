package lab

import (
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// controlFor returns the control for the runs of a protocol, or nil. Services with their own
// clients, and workloads without a state machine, cannot run on other protocols.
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
	// The control gets the same faults and membership changes as the protocol.
	other.Reconfigures = false
	other.Repairs = false
	other.Guarantees = p.Promises()
	return &control{other.Family, func(f Replay) (bool, error) {
		f.Schedule = p.translated(f.Schedule)
		return f.Passes(s, other), nil
	}}
}

// Passes reports whether a protocol passes the replay.
func (r Replay) Passes(base Scenario, p Protocol) bool {
	return r.Run(base, p).Verdict == linearizability.VerdictOK
}

// trigger returns the kind of event that broke an invariant, such as a type of message. If two
// runs break the same invariant at different kinds of events, they may show different bugs. It
// repeats the run to find out. The result is empty if no event broke an invariant.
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
		return "" // it was found at the end
	}
	return event
}
