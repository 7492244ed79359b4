package sim

import (
	"slices"

	"quorumlab/node"
)

// TrackMembers makes roles refer to the cluster as it is when a fault begins. It applies to the
// faults that were passed to [World.CoordinateRoles], and adds two rules:
//
//   - Every server role except [All] selects among the servers that members returns, and takes its
//     size from their number.
//   - A random role selects paused or isolated servers only if too few other servers are running.
//     A server is isolated if it cannot exchange messages with a majority of the members.
//
// The members function must not affect the run. If it returns no servers, all servers are members.
func (w *World) TrackMembers(members func() []node.ID) { w.roles.members = members }

// members returns the servers among which coordinated roles select, in order of ID.
func (w *World) members() []*machine {
	if w.roles.members == nil {
		return w.servers
	}
	ids := w.roles.members()
	members := slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return !slices.Contains(ids, m.id) })
	if len(members) == 0 {
		return w.servers
	}
	return members
}

// leaderAmong returns the current leader, or nil if none of the given servers is the leader. A
// leader that was removed while it was paused or isolated does not lead the current members.
func (w *World) leaderAmong(servers []*machine) *machine {
	leader := w.Leader()
	for _, m := range servers {
		if m.id == leader {
			return m
		}
	}
	return nil
}

// outageCost returns the penalty for selecting a member that an earlier fault has already taken out
// of service.
func (w *World) outageCost(m *machine, members []*machine) int {
	switch {
	case m.isDown():
		return costDown
	case w.roles.members == nil: // replays from release 0.7 avoid only servers that are down
		return 0
	case m.condition.paused, w.isIsolated(m, members):
		return costUnreachable
	}
	return 0
}

// isIsolated reports whether the active faults prevent m from exchanging messages with a majority
// of the members, including itself.
func (w *World) isIsolated(m *machine, members []*machine) bool {
	now := underFaults{w, w.active}
	reached := 0
	for _, peer := range members {
		if peer == m || !now.faultsOn(m, peer).blocks() && !now.faultsOn(peer, m).blocks() {
			reached++
		}
	}
	return reached <= len(members)/2
}

// excluding returns a copy of servers without the excluded machines.
func excluding(servers []*machine, excluded ...*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(servers), func(m *machine) bool { return slices.Contains(excluded, m) })
}
