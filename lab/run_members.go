package lab

import (
	"slices"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// memberTracker follows the cluster's membership, so that the roles in faults and expectations can
// refer to the current members.
type memberTracker struct {
	current []node.ID // nil until first needed
	watches bool      // whether the servers' status is inspected after each handler call
	// reporter is the first server that reached committed, the highest commit index so far. It is
	// zero if no server has reported its members.
	reporter  node.ID
	committed uint64
}

// afterCall adopts the membership that a server reports if no other server has committed as much.
// Asking the leader when a fault begins would not be enough, because there may be no leader then.
func (t *memberTracker) afterCall(id node.ID, h node.Handler) {
	server, reports := h.(node.StatusReporter)
	if !reports {
		return
	}
	status := server.Status()
	switch {
	case len(status.Members) == 0: // the old members remain current until the change completes
	case status.Role == node.LeaderRole && !slices.Contains(status.Members, id): // the leader is still removing itself
	case status.Committed > t.committed, status.Committed == t.committed && id == t.reporter:
		t.reporter = id
		t.committed = status.Committed
		if !slices.Equal(t.current, status.Members) {
			t.current = slices.Clone(status.Members)
		}
	}
}

// acknowledged records a successful membership change, unless the servers report their members
// themselves. Their reports are more reliable, because a response can be delayed or lost.
func (t *memberTracker) acknowledged(members []node.ID) {
	if t.reporter == 0 {
		t.current = members
	}
}

// coordinateRoles tells the world which faults to coordinate, and how to find the current members.
func (s *simulation) coordinateRoles(faults sim.Schedule) {
	p := s.plan
	choices := schedules.Choices(faults, p.choices)
	// A membership change is coordinated even if the user did not list it, because a role such as
	// sim.Followers would otherwise add every spare machine to the cluster.
	for _, f := range faults {
		isListed := func(c sim.Choice) bool { return c.Fault == f }
		if schedules.ChangesMembersByRole(f) && !slices.ContainsFunc(choices, isListed) {
			choices = append(choices, sim.Choice{Fault: f})
		}
	}
	s.world.CoordinateRoles(choices...)
	if p.ignoresMembers || len(choices) == 0 && s.seen == nil {
		return
	}
	s.members.watches = p.changesMembers()
	s.world.TrackMembers(s.currentMembers)
	if s.seen != nil {
		s.seen.TrackMembers(s.currentMembers)
	}
}

// currentMembers returns the cluster's membership. The caller must not modify the result.
func (s *simulation) currentMembers() []node.ID {
	if s.members.current == nil {
		_, s.members.current = s.plan.machines()
	}
	return s.members.current
}

// changesMembers reports whether the run requests any membership changes.
func (p *plan) changesMembers() bool {
	return p.Changes.Every > 0 || slices.ContainsFunc(p.schedule, schedules.ChangesMembers)
}

// hasNonMembers reports whether some server may be outside the membership during the run.
func (p *plan) hasNonMembers() bool { return p.Spares > 0 || p.changesMembers() }

// resolveMembers records and returns the servers that a membership change selects as it begins.
// Explicitly named servers keep the order in which the user wrote them.
func (l *requestLog) resolveMembers(w *sim.World, change sim.Fault) []node.ID {
	if schedules.ChangesMembersByRole(change) {
		if l.resolved == nil {
			l.resolved = make(map[sim.Fault][]node.ID)
		}
		l.resolved[change] = w.Targets(change, sim.TraitsOf(change).Members)
	}
	return l.membersOf(change)
}
