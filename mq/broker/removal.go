package broker

import (
	"maps"
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// A server may still run while another one takes its place. The members help with both ends of that: a
// leader that is to be removed hands over first, and a server that was removed is told so.

// requestTransfer lets a follower ask for the leadership if a change would remove the leader. That leader
// can't make the change, because it and the new server don't have each other's addresses.
//
// The follower names itself, because the leader might choose a server that is down, or is to be removed too.
// Raft's leader accepts no commands during a transfer, so a follower doesn't ask unless it can lead soon.
func (m *member) requestTransfer(change rsm.ChangeMembership) {
	id := m.env.ID()
	leaderLeaves := m.leader != 0 && !slices.Contains(change.Servers, m.leader)
	stays := slices.Contains(change.Servers, id) && slices.Contains(m.members(), id)
	_, received := m.SnapshotState()
	if leaderLeaves && stays && !m.damaged && received == 0 {
		m.env.Send(m.leader, rsm.TransferLeadership{To: id})
	}
}

// notifyIfRemoved sends the members to a server that is no longer among them. Raft's leader stops sending
// to a server as soon as it appends the entry that removes it, so that server never gets the entry.
func (m *member) notifyIfRemoved(id node.ID) {
	if wasRemoved(id, m.members()) {
		m.testify(id)
	}
}

// replacedBy returns the members of the cluster if this server has been removed from it. A removed server
// may never get that entry of the log, so the answers of the others count too.
func (m *member) replacedBy() []node.ID {
	known := [][]node.ID{m.members()}
	for _, id := range slices.Sorted(maps.Keys(m.responses)) {
		if t := m.responses[id].Testimony; t != nil && slices.Contains(t.Members, id) { // a server that joins has only its flags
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

// wasRemoved reports whether a server has left the members. One that has yet to join has a higher number than all.
func wasRemoved(id node.ID, members []node.ID) bool {
	return len(members) > 0 && !slices.Contains(members, id) && id < slices.Max(members)
}
