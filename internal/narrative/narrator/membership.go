package narrator

import (
	"cmp"
	"fmt"
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
)

// membership is the set of voters that the newest leader uses from a call onwards.
type membership struct {
	since   causal.Index
	members []node.ID // sorted; empty during a change
}

// findMemberships returns the successive memberships. It follows the leaders, because a removed
// server may never learn of its removal.
func (n *narrator) findMemberships() (all []membership) {
	var newest node.Status
	var current []node.ID
	for call := causal.Index(0); call <= n.last; call++ {
		leader := n.StatusAfter(call)
		if leader.Role != node.LeaderRole {
			leader = n.StatusBefore(call)
		}
		// In Paxos, the leader of a new membership may have a lower ballot than its predecessor.
		isStale := cmp.Or(cmp.Compare(leader.Committed, newest.Committed), cmp.Compare(leader.Term, newest.Term)) < 0
		if leader.Role != node.LeaderRole || isStale {
			continue
		}
		newest = leader
		members := n.StatusAfter(call).Members
		if !slices.Equal(members, current) {
			current = members
			all = append(all, membership{call, slices.Sorted(slices.Values(members))})
		}
	}
	return all
}

// membershipEvents returns an event for each membership change.
func (n *narrator) membershipEvents() (events []Event) {
	var previous []node.ID
	for _, m := range n.memberships {
		if len(m.members) == 0 {
			continue
		}
		if previous != nil && !slices.Equal(previous, m.members) {
			text := fmt.Sprintf("%s changes the membership to %s.", n.name(n.MachineOf(m.since)), n.list(m.members))
			events = append(events, Event{At: n.Calls[m.since].At, Call: m.since, Text: text, Distance: 3})
		}
		previous = m.members
	}
	if len(events) > 0 && n.Topic != Safety {
		events[len(events)-1].Distance = 0 // the last change determines the quorum
	}
	return events
}

// isRemoved reports whether a former member is known to be outside the membership after a call.
func (n *narrator) isRemoved(id node.ID, call causal.Index) (removed bool) {
	wasMember := false
	for _, m := range n.memberships {
		if m.since > call {
			break
		}
		isMember := slices.Contains(m.members, id)
		wasMember = wasMember || isMember
		removed = wasMember && !isMember && len(m.members) > 0
	}
	return removed
}

// noteRemoval returns a sentence, with a leading space, if a call's server has been removed.
func (n *narrator) noteRemoval(call causal.Index) string {
	id := n.MachineOf(call)
	if !n.isRemoved(id, call) {
		return ""
	}
	return fmt.Sprintf(" %s has been removed from the membership.", n.name(id))
}
