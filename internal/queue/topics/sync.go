package topics

// SyncGroup is the second half of a rebalance. It asks for a member's assignment. The leader also sends
// those of all members, and the others wait until it has.
type SyncGroup struct {
	Membership
	ProtocolType string // is checked unless it is empty
	Protocol     string // is checked unless it is empty
	Assignments  []Assignment
}

// Assignment has the partitions of a member.
type Assignment struct {
	Member     string
	Assignment string // bytes that only clients understand
}

// Synced is the answer to SyncGroup and AwaitSync.
type Synced struct {
	Code         Code
	Wait         bool // ask again with AwaitSync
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

	// A generation has only one assignment. In a stable group, some members may already use it.
	if g.Phase == CompletingRebalance && member.ID == g.Leader {
		g.assign(c.Assignments)
		m.enterPhase(g, Stable)
	}
	return g.syncResponse(member, c.Generation)
}

// assign stores the leader's assignment. A member that it leaves out gets no partitions.
func (g *group) assign(assignments []Assignment) {
	for _, a := range assignments {
		if member := g.memberByID(a.Member); member != nil {
			member.Assignment = a.Assignment
		}
	}
	g.Assigned = true
}

// syncResponse returns the answer to a member's SyncGroup. It looks at Assigned, and not at the phase Stable,
// because the next rebalance may begin before a waiting member's server asks again.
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

// AwaitSync asks whether a member still has to wait for its assignment.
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
