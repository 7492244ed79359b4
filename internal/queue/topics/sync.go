package topics

// SyncGroup is the second phase of a rebalance, in which each member requests its assignment. The
// leader's request also carries the assignments for all members, and the other members wait until
// it arrives.
type SyncGroup struct {
	Membership
	ProtocolType string // if non-empty, must match the group's protocol type
	Protocol     string // if non-empty, must match the group's protocol
	Assignments  []Assignment
}

// Assignment is the set of partitions that the leader assigns to one member.
type Assignment struct {
	Member     string
	Assignment string // opaque to the server
}

// Synced is the response to [SyncGroup] and [AwaitSync].
type Synced struct {
	Code         Code
	Wait         bool // the assignment is still pending; poll with AwaitSync
	ProtocolType string
	Protocol     string
	Assignment   string
}

func (c SyncGroup) apply(m *Machine) Synced {
	g, member, code := m.findCurrentMember(c.Membership)
	switch {
	case code != noError:
		return Synced{Code: code}
	case c.ProtocolType != "" && c.ProtocolType != g.ProtocolType:
		return Synced{Code: InconsistentGroupProtocol}
	case c.Protocol != "" && c.Protocol != g.Protocol:
		return Synced{Code: InconsistentGroupProtocol}
	case g.Phase == PreparingRebalance:
		return Synced{Code: RebalanceInProgress}
	}
	m.extendSession(member)
	member.Unsynced = false
	member.Syncing = g.Phase == CompletingRebalance

	// Accept only one assignment per generation, because once the group is stable some members may
	// already be using it.
	if g.Phase == CompletingRebalance && member.ID == g.Leader {
		g.assign(c.Assignments)
		m.enterPhase(g, Stable)
	}
	return g.syncResponse(member, c.Generation)
}

// assign stores the leader's assignments. A member that is not listed receives no partitions.
func (g *group) assign(assignments []Assignment) {
	for _, a := range assignments {
		if member := g.memberByID(a.Member); member != nil {
			member.Assignment = a.Assignment
		}
	}
	g.Assigned = true
}

// syncResponse returns the response to a member's SyncGroup request. It checks whether the leader
// has sent the assignment, rather than whether the group is Stable, because the next rebalance may
// start before a waiting member's server polls for the result.
func (g *group) syncResponse(member *groupMember, generation int32) Synced {
	switch {
	case generation != g.Generation:
		return Synced{Code: RebalanceInProgress}
	case g.Assigned:
		return Synced{ProtocolType: g.ProtocolType, Protocol: g.Protocol, Assignment: member.Assignment}
	case g.Phase == CompletingRebalance:
		return Synced{Wait: true}
	default:
		return Synced{Code: RebalanceInProgress}
	}
}

// AwaitSync polls for the result of a [SyncGroup] that had to wait for the leader's assignment.
type AwaitSync struct {
	query
	Membership
}

func (c AwaitSync) apply(m *Machine) Synced {
	g, member, code := m.findMember(c.Membership)
	if code != noError {
		return Synced{Code: code}
	}
	return g.syncResponse(member, c.Generation)
}
