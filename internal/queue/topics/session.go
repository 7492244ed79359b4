package topics

import "slices"

// The server cannot tell a crashed consumer from a slow consumer, so each member has a session that
// its requests renew. When the session expires, the member's partitions are reassigned to the other
// members.

func (m *Machine) extendSession(member *groupMember) {
	member.Deadline = m.newDeadline(member.SessionTimeout)
}

// Heartbeat renews a member's session. The server cannot contact clients directly, so a
// RebalanceInProgress response is how a member learns that it must rejoin.
type Heartbeat struct{ Membership }

func (c Heartbeat) apply(m *Machine) Code {
	g, member, code := m.findCurrentMember(c.Membership)
	if code != noError {
		return code
	}
	m.extendSession(member)
	if g.Phase == PreparingRebalance {
		return RebalanceInProgress
	}
	return noError
}

// LeaveGroup removes a member immediately, so that the group does not have to wait for its session
// to expire. A static member can be identified by its instance ID alone, because that is all an
// administrator knows (KIP-345).
type LeaveGroup struct{ Membership }

func (c LeaveGroup) apply(m *Machine) Code {
	g := m.Groups.get(c.Group)
	if g != nil && c.Member == "" {
		if static := g.memberByInstance(c.Instance); static != nil {
			c.Member = static.ID
		}
	}
	_, _, code := m.findMember(c.Membership)
	invited := g != nil && g.hasInvited(c.Member)
	if code != noError && !invited {
		return code
	}
	m.removeMembers(g, hasID(c.Member))
	return noError
}

// removeMembers removes the members and invited consumers for which match returns true, and starts
// a rebalance if any member was removed.
func (m *Machine) removeMembers(g *group, match func(*groupMember) bool) {
	before := len(g.Members)
	g.Invited = slices.DeleteFunc(g.Invited, match)
	g.Members = slices.DeleteFunc(g.Members, match)
	if len(g.Members) < before {
		m.prepareRebalance(g)
	}
	m.maybeCompleteJoin(g) // the group may have been waiting only for the removed consumers
}

// expireGroups handles expired sessions and rebalance phases, and deletes groups that have been
// empty for too long.
func (m *Machine) expireGroups() {
	for _, g := range m.Groups {
		m.expireSessions(g)
		m.expirePhase(g)
	}
	m.Groups = slices.DeleteFunc(m.Groups, func(g *group) bool {
		return g.Phase == Empty && m.passed(g.Deadline)
	})
}

// expireSessions removes the members whose sessions have expired. A member that is blocked in
// JoinGroup or SyncGroup sends no heartbeats, so its session cannot expire during that time.
func (m *Machine) expireSessions(g *group) {
	for _, member := range slices.Concat(g.Invited, g.Members) {
		if !member.waiting() && !m.passed(member.Deadline) {
			m.schedule(member.Deadline)
		}
	}
	m.removeMembers(g, func(member *groupMember) bool {
		return !member.waiting() && m.passed(member.Deadline)
	})
}

// expirePhase handles the expiry of the group's deadline. During a rebalance, it continues without
// the members that did not join or sync in time.
func (m *Machine) expirePhase(g *group) {
	if !m.passed(g.Deadline) {
		m.schedule(g.Deadline)
		return
	}
	switch g.Phase {
	case PreparingRebalance:
		m.completeJoin(g)
	case CompletingRebalance, Stable:
		// A member that sends heartbeats but never sends SyncGroup would hold partitions without
		// knowing it. If that member is the leader, the whole group would be stuck (KAFKA-12890).
		m.removeMembers(g, func(member *groupMember) bool { return member.Unsynced })
	case Empty:
		m.publishTombstones(g, g.Offsets...) // expireGroups is about to delete the group
	}
}
