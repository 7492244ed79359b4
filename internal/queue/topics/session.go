package topics

import "slices"

// The server can't tell a crashed consumer from a slow one. So each member has a session, which its
// requests extend. When the session ends, the other members get its partitions.

func (m *Machine) extendSession(member *groupMember) {
	member.Deadline = m.newDeadline(member.SessionTimeout)
}

// Heartbeat extends a session. The server can't call a client, so the answer RebalanceInProgress is how
// a member learns that it has to join again.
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

// LeaveGroup removes a member, so that the others need not wait for the end of its session. For a static
// member, the instance ID is enough, because that is all that an administrator knows (KIP-345).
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

// removeMembers removes the chosen members and invitations, and lets the others go on without them.
func (m *Machine) removeMembers(g *group, match func(*groupMember) bool) {
	before := len(g.Members)
	g.Invited = slices.DeleteFunc(g.Invited, match)
	g.Members = slices.DeleteFunc(g.Members, match)
	if len(g.Members) < before {
		m.prepareRebalance(g)
	}
	m.maybeCompleteJoin(g) // the group may have waited only for these
}

// expireGroups ends the sessions and phases whose time is over, and forgets unused groups.
func (m *Machine) expireGroups() {
	for _, g := range m.Groups {
		m.expireSessions(g)
		m.expirePhase(g)
	}
	m.Groups = slices.DeleteFunc(m.Groups, func(g *group) bool {
		return g.Phase == Empty && m.passed(g.Deadline)
	})
}

// expireSessions removes silent members. A member that waits for an answer sends no heartbeats, so its
// session doesn't end meanwhile.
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

// expirePhase goes on without the members that have not done their part of a rebalance in time.
func (m *Machine) expirePhase(g *group) {
	if !m.passed(g.Deadline) {
		m.schedule(g.Deadline)
		return
	}
	switch g.Phase {
	case PreparingRebalance:
		m.completeJoin(g)
	case CompletingRebalance, Stable:
		// A member that sends heartbeats but no SyncGroup would keep partitions that it doesn't know of.
		// If it is the leader, the whole group would be stuck (KAFKA-12890).
		m.removeMembers(g, func(member *groupMember) bool { return member.Unsynced })
	case Empty:
		m.publishTombstones(g, g.Offsets...) // expireGroups deletes it
	}
}
