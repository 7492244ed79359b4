package lab

import (
	"slices"
	"time"

	"quorumlab/internal/history/evidence"
	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// requestLog says which requests to change the members or the leader have succeeded. Such a request
// reaches the servers even if they never do what it asks.
type requestLog struct {
	members     [][]node.ID // of each change that was asked for
	granted     []sim.Fault // of the schedule
	timedOut    []sim.Fault // transfers that the leader has given up, and whose target may still win
	prevented   []sim.Fault // by other faults, see simulateRequestsAlone
	changed     bool        // one of Scenario.Changes
	transferred bool        // one of Scenario.Transfers
}

// newChange returns a request for other members. All administrators share the numbers of such requests.
func (l *requestLog) newChange(members []node.ID) rsm.ChangeMembership {
	l.members = append(l.members, members)
	return rsm.ChangeMembership{ID: uint64(len(l.members)), Servers: members}
}

// isRequest reports whether a fault asks for a transfer or for other members.
func isRequest(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return t.Members != "" || t.Successor != ""
}

// The reasons why a request has not taken place.
const (
	alreadyLeader = "Its target was already the leader. Use the target sim.Follower."
	sameMembers   = "The cluster already had these members. Name other servers."
	noTransfer    = "Its target did not become the leader. Choose a member of the cluster and a time after the first election, " +
		"and check that the servers handle rsm.TransferLeadership."
	noChange = "The members did not change. Choose a time after the first election, and check that the servers handle rsm.ChangeMembership."
)

// whyNotGranted explains why a request has not taken place. It is empty if it has.
func (r *Result) whyNotGranted(h sim.Hit) string {
	start, _ := h.Fault.Window()
	granted := slices.Contains(r.requests.granted, h.Fault)
	if members := sim.TraitsOf(h.Fault).Members; members != "" {
		switch requested, _ := members.Machines(); {
		case schedules.Differences(requested, r.membersBefore(start)) == 0 && r.plan.Changes.Every == 0:
			return sameMembers
		case !granted:
			return noChange
		}
		return ""
	}
	succeeds := func(l Leadership) bool { return l.At >= start && slices.Contains(h.Machines, l.Leader) }
	switch {
	case slices.Contains(h.Machines, h.Leader):
		return alreadyLeader
	case slices.Contains(r.requests.timedOut, h.Fault) && r.leadsNext(h.Machines, start):
	case !granted, len(r.Leaders) > 0 && !slices.ContainsFunc(r.Leaders, succeeds):
		return noTransfer
	}
	return ""
}

// leadsNext reports whether one of some servers is the first new leader after a request, while that is still repeated.
func (r *Result) leadsNext(servers []node.ID, requested time.Duration) bool {
	next := slices.IndexFunc(r.Leaders, func(l Leadership) bool { return l.At >= requested })
	return next >= 0 && r.Leaders[next].At < requested+requestTime && slices.Contains(servers, r.Leaders[next].Leader)
}

// changesBefore returns the changes of members that were asked for before a time, and granted.
func (r *Result) changesBefore(at time.Duration) sim.Schedule {
	return slices.DeleteFunc(slices.Clone(r.requests.granted), func(f sim.Fault) bool {
		start, _ := f.Window()
		return !schedules.ChangesMembers(f) || start >= at
	})
}

func (r *Result) membersBefore(at time.Duration) []node.ID {
	changes := r.changesBefore(at)
	if len(changes) == 0 {
		return schedules.Servers(r.plan.Servers)
	}
	members, _ := sim.TraitsOf(changes[len(changes)-1]).Members.Machines()
	return members
}

// addRequests adds what the user has scheduled outside of Faults.
func (r *Result) addRequests(e *evidence.Evidence) {
	s := &r.plan
	if r.repeat != nil {
		return
	}
	add := func(name string, granted bool, advice string) {
		record := evidence.Fault{Name: name, Listed: s.requestsDue, Planned: 1, Hit: oneIf(granted)}
		if record.Listed && !granted {
			record.Miss = "No request succeeded. " + advice
		}
		e.AddFault(record)
	}
	if s.Changes.Every > 0 && s.wantsChange {
		add("a change of members (Changes)", r.requests.changed, "Lower Changes.Every, and check that the servers handle rsm.ChangeMembership.")
	}
	if s.Transfers > 0 && s.wantsTransfer {
		add("a leadership transfer (Transfers)", r.requests.transferred, "Lower Transfers, and check that the servers handle rsm.TransferLeadership.")
	}
	isLate := func(l Load) bool { return len(l.Calls) > 0 && l.Calls[len(l.Calls)-1].At >= s.Duration }
	if slices.ContainsFunc(s.Clients, isLate) && s.wantsCalls {
		s.addIgnored(e, "Some Calls of a client are due after the end of the run. Set a longer duration.")
	}
}
