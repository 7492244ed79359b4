package lab

import (
	"slices"

	"quorumlab/internal/history/evidence"
	"quorumlab/sim"
)

// requestLog says which requests to change the members or the leader have succeeded. Such a request
// reaches the servers even if they never do what it asks.
type requestLog struct {
	granted     []sim.Fault // of the schedule
	changed     bool        // one of Scenario.Changes
	transferred bool        // one of Scenario.Transfers
}

// corrected returns the evidence of a fault, without a hit if it is a request that has not succeeded.
func (l requestLog) corrected(f sim.Fault, record evidence.Fault) evidence.Fault {
	t := sim.TraitsOf(f)
	if t.Members == "" && t.Successor == "" || record.Obstacle != "" || slices.Contains(l.granted, f) {
		return record
	}
	return evidence.Fault{}
}

// addRequests adds what the user has scheduled outside of Faults.
func (r *Result) addRequests(e *evidence.Evidence) {
	s := &r.plan
	if s.isSwarm || r.repeat != nil {
		return
	}
	if s.Changes.Every > 0 {
		e.AddFault(evidence.Fault{Name: "a change of members (Changes)", Planned: 1, Hit: oneIf(r.requests.changed)})
	}
	if s.Transfers > 0 {
		e.AddFault(evidence.Fault{Name: "a leadership transfer (Transfers)", Planned: 1, Hit: oneIf(r.requests.transferred)})
	}
	isLate := func(l Load) bool { return len(l.Calls) > 0 && l.Calls[len(l.Calls)-1].At >= s.Duration }
	if slices.ContainsFunc(s.Clients, isLate) && !s.replayed {
		e.AddNote("Some Calls of a client are due after the end of the run. Set a longer duration.")
	}
}
