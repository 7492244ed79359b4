package topics

import (
	"slices"
	"time"
)

// enterPhase moves the group to a new phase and wakes any requests that are waiting on the group.
func (m *Machine) enterPhase(g *group, phase Phase) {
	// Members that were waiting in SyncGroup now receive their assignment or an error, so restart
	// their session timeouts.
	for _, member := range g.Members {
		if member.Syncing {
			member.Syncing = false
			m.extendSession(member)
		}
	}
	g.Phase = phase
	switch phase {
	case Empty:
		g.Deadline = m.newDeadline(groupLifetime)
	case PreparingRebalance, CompletingRebalance:
		g.Deadline = m.newDeadline(g.rebalanceTimeout())
	case Stable:
		// Keep the deadline of the sync phase, because some members may not have sent SyncGroup
		// yet.
	}
	m.Env.Changed(GroupWatch(g.Name))
}

// rebalanceTimeout returns the time limit for each phase of a rebalance, which is the longest
// RebalanceTimeout of any member.
func (g *group) rebalanceTimeout() time.Duration {
	timeout := time.Second // a phase must not expire as soon as it starts
	for _, member := range g.Members {
		timeout = max(timeout, member.RebalanceTimeout)
	}
	return timeout
}

// prepareRebalance starts a rebalance, unless the group is already waiting for its members to
// rejoin.
func (m *Machine) prepareRebalance(g *group) {
	if g.Phase != PreparingRebalance {
		m.enterPhase(g, PreparingRebalance)
	}
}

// maybeCompleteJoin starts the next generation if every expected consumer has joined.
func (m *Machine) maybeCompleteJoin(g *group) {
	if g.Phase == PreparingRebalance && g.allJoined() {
		m.completeJoin(g)
	}
}

// allJoined reports whether all members have rejoined. We also wait for consumers that have been
// issued an ID and are about to join, which avoids a second rebalance, but those consumers alone do
// not stop the group from becoming empty.
func (g *group) allJoined() bool {
	for _, member := range g.Members {
		if !member.Joining {
			return false
		}
	}
	return len(g.Invited) == 0 || len(g.Members) == 0
}

// completeJoin starts the next generation, removing the members that have not rejoined. Static
// members are kept until their sessions expire, because they may just be restarting (KIP-345).
func (m *Machine) completeJoin(g *group) {
	g.Members = slices.DeleteFunc(g.Members, func(member *groupMember) bool {
		return !member.Joining && !member.static()
	})
	if len(g.Members) == 0 {
		g.Generation++
		g.Protocol = ""
		g.Leader = ""
		m.enterPhase(g, Empty)
		return
	}
	leader := g.chooseLeader()
	if leader == nil {
		// The only remaining members are static members that have not rejoined, so nobody can
		// compute an assignment. Keep waiting.
		m.enterPhase(g, PreparingRebalance)
		return
	}

	g.Generation++
	g.Protocol = g.electProtocol()
	g.Leader = leader.ID
	g.Assigned = false
	for _, member := range g.Members {
		if member.Joining {
			m.extendSession(member)
		}
		member.Joining = false
		member.New = false
		member.Unsynced = true
		member.Assignment = ""
	}
	m.enterPhase(g, CompletingRebalance)
}

// chooseLeader returns the previous leader if it has rejoined, and otherwise the oldest member that
// has rejoined. It returns nil if no member has rejoined.
func (g *group) chooseLeader() *groupMember {
	last := g.memberByID(g.Leader)
	if last != nil && last.Joining {
		return last
	}
	for _, member := range g.Members {
		if member.Joining {
			return member
		}
	}
	return nil
}

// electProtocol returns the protocol that the most members prefer, among the protocols that all
// members support. This lets users switch protocols with a rolling restart. A tie goes to the
// protocol that reached its vote count first.
func (g *group) electProtocol() string {
	votes := make(map[string]int)
	winner := ""
	for _, member := range g.Members {
		choice, found := g.firstCommonProtocol(member.Protocols)
		if !found {
			continue
		}
		votes[choice]++
		if votes[choice] > votes[winner] {
			winner = choice
		}
	}
	return winner
}

// firstCommonProtocol returns the first protocol in the list that all members support.
func (g *group) firstCommonProtocol(protocols []Protocol) (name string, found bool) {
	for _, protocol := range protocols {
		if g.allSupport(protocol.Name) {
			return protocol.Name, true
		}
	}
	return "", false
}

func (g *group) allSupport(protocol string) bool {
	for _, member := range g.Members {
		if _, supported := member.metadata(protocol); !supported {
			return false
		}
	}
	return true
}
