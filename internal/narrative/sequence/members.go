package sequence

import (
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
)

// membership is a list of voting members that a server reports from one of its calls on.
type membership struct {
	since   causal.Index
	members []node.ID
}

// recordMembers records the members that a server reports after a call. A server reports no members
// during a membership change, when it still needs a majority of the previous members.
func (r *run) recordMembers(call causal.Index) {
	id, members := r.MachineOf(call), r.StatusAfter(call).Members
	known := r.memberships[id]
	if len(members) > 0 && (known == nil || !slices.Equal(known[len(known)-1].members, members)) {
		r.memberships[id] = append(known, membership{call, members})
	}
}

// membersKnownTo returns the members that a server last reported before the call next, or else the
// initial members.
func (r *run) membersKnownTo(id node.ID, next causal.Index) []node.ID {
	for _, m := range slices.Backward(r.memberships[id]) {
		if m.since < next {
			return m.members
		}
	}
	return slices.Collect(r.ServerIDs())[:len(r.History.Servers)-r.Spares]
}

// isIsolated reports whether, before the call next, a server has working links in both directions to
// fewer than a majority of the members that it knows. A member counts itself.
func (r *run) isIsolated(id node.ID, next causal.Index, cut []causal.Link) bool {
	if !causal.IsServer(id) || len(cut) == 0 {
		return false
	}
	members, reachable := r.membersKnownTo(id, next), 0
	for _, other := range members {
		if !slices.Contains(cut, causal.Link{From: id, To: other}) && !slices.Contains(cut, causal.Link{From: other, To: id}) {
			reachable++
		}
	}
	return 2*reachable <= len(members)
}

// changesIsolation reports whether a server gains or loses its majority by learning of new members
// in a call.
func (r *run) changesIsolation(call causal.Index) bool {
	id := r.MachineOf(call)
	if !slices.ContainsFunc(r.memberships[id], func(m membership) bool { return m.since == call }) {
		return false
	}
	cut := r.cutBefore(positionOf(call))
	return r.isIsolated(id, call, cut) != r.isIsolated(id, call+1, cut)
}

// membersBefore returns the members before the call next, according to the best-informed server.
func (r *run) membersBefore(next causal.Index) []node.ID {
	newest := node.Status{}
	for id := range r.ServerIDs() {
		status := r.StatusAfter(r.LastCallBefore(id, next))
		isNewer := newest.Members == nil || status.Committed > newest.Committed
		if len(status.Members) > 0 && isNewer {
			newest = status
		}
	}
	if newest.Members == nil {
		return r.membersKnownTo(1, next)
	}
	return newest.Members
}
