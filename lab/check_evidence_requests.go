package lab

import (
	"slices"

	"quorumlab/internal/history/evidence"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// requestLog says which requests to change the members or the leader have succeeded. Such a request
// reaches the servers even if they never do what it asks.
type requestLog struct {
	members     [][]node.ID // of each change that was asked for
	granted     []sim.Fault // of the schedule
	changed     bool        // one of Scenario.Changes
	transferred bool        // one of Scenario.Transfers
}

// newChange returns a request for other members. All administrators share the numbers of such requests.
func (l *requestLog) newChange(members []node.ID) rsm.ChangeMembership {
	l.members = append(l.members, members)
	return rsm.ChangeMembership{ID: uint64(len(l.members)), Servers: members}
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
	if r.repeat != nil {
		return
	}
	if s.Changes.Every > 0 && s.wantsChange {
		e.AddFault(evidence.Fault{Name: "a change of members (Changes)", Planned: 1, Hit: oneIf(r.requests.changed)})
	}
	if s.Transfers > 0 && s.wantsTransfer {
		e.AddFault(evidence.Fault{Name: "a leadership transfer (Transfers)", Planned: 1, Hit: oneIf(r.requests.transferred)})
	}
	isLate := func(l Load) bool { return len(l.Calls) > 0 && l.Calls[len(l.Calls)-1].At >= s.Duration }
	if slices.ContainsFunc(s.Clients, isLate) && s.wantsCalls {
		e.AddNote("Some Calls of a client are due after the end of the run. Set a longer duration.")
	}
}
