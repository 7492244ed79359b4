package broker

import (
	"maps"
	"slices"

	"quorumlab/internal/server/local"
	"quorumlab/node"
	"quorumlab/rsm"
)

// A server may still be running when it is replaced. The members handle this in two ways: a leader
// that is about to be removed transfers its leadership first, and a server that has been removed is
// notified.

// requestTransfer asks for leadership to be transferred to this follower if a membership change
// would remove the current leader. The outgoing leader cannot perform the change, because it and
// the new server do not know each other's addresses.
//
// The follower nominates itself, because the leader might otherwise choose a server that is down or
// is also being removed. A Raft leader accepts no commands during a transfer, so the follower asks
// only if it can take over quickly.
func (m *member) requestTransfer(change rsm.ChangeMembership) {
	id := m.env.ID()
	leaderLeaves := m.leader != 0 && !slices.Contains(change.Servers, m.leader)
	stays := slices.Contains(change.Servers, id) && slices.Contains(m.members(), id)
	_, received := m.SnapshotState()
	if leaderLeaves && stays && !m.damaged && received == 0 {
		m.env.Send(m.leader, rsm.TransferLeadership{To: id})
	}
}

// notifyIfRemoved sends the current membership to a server that has been removed. A Raft leader
// stops replicating to a server as soon as it appends the entry that removes that server, so the
// removed server never receives the entry.
func (m *member) notifyIfRemoved(id node.ID) {
	if wasRemoved(id, m.members()) {
		m.testify(id)
	}
}

// removal holds the state of a server that has learnt of its removal. Removal is permanent, because
// server IDs are never reused.
type removal struct {
	successors []node.ID     // the cluster's members, or nil if this server has not been removed
	removed    local.Removal // closed when successors is first set
}

// removalSignal lets [Server] embed a [local.Removal] as an unexported field.
type removalSignal = local.Removal

const removalAdvice = "this server was removed from the cluster; stop it and point its clients at the listed servers"

// checkRemoval records and announces this server's removal from the cluster.
func (m *member) checkRemoval() {
	successors := m.replacedBy()
	if successors == nil {
		return
	}
	if m.successors == nil {
		m.explain(removalAdvice, successors)
		close(m.removed)
	}
	m.successors = successors
}

// replacedBy returns the cluster's members if this server has been removed, and nil otherwise. A
// removed server may never receive the log entry that removes it, so the memberships reported by
// peers are also consulted.
func (m *member) replacedBy() []node.ID {
	known := [][]node.ID{m.members()}
	for _, id := range slices.Sorted(maps.Keys(m.responses)) {
		// a server that is still joining knows only its configured peers
		if t := m.responses[id].Testimony; t != nil && id <= highestID(t.Members) {
			known = append(known, t.Members)
		}
	}
	for _, members := range known {
		if wasRemoved(m.env.ID(), members) {
			return slices.Compact(slices.Sorted(slices.Values(members)))
		}
	}
	return nil
}

// wasRemoved reports whether id has been removed from members. A server that has not joined yet is
// distinguishable because its ID is higher than every member's.
func wasRemoved(id node.ID, members []node.ID) bool {
	return len(members) > 0 && !slices.Contains(members, id) && id < slices.Max(members)
}
