package rsm

import (
	"fmt"

	"quorumlab/node"
)

// Administrators send these messages to any server, whatever the protocol, and get an
// AdminReply. A missing reply says nothing: it may have been lost or may still arrive.

// TransferLeadership asks the leader to transfer its leadership to another server.
type TransferLeadership struct {
	To node.ID // zero: the leader chooses
}

// ChangeMembership asks for a cluster that consists of the given servers. A retry
// repeats the message unchanged; if the change has already been made, the answer is OK.
// All administrators number their changes from one increasing sequence. A server
// refuses a change with a lower number than the last one that was made, so that a
// delayed copy can't undo a later change.
type ChangeMembership struct {
	ID      uint64    // of the change; the reply repeats it. Zero means none
	Servers []node.ID // immutable
}

// AdminReply answers TransferLeadership and ChangeMembership.
type AdminReply struct {
	ID     uint64  // of the ChangeMembership; zero for TransferLeadership
	Status Status  // OK: done
	Leader node.ID // with NotLeader: the server to ask, or zero if unknown
	Reason string  // with Refused
}

// Size implements node.Sizer.
func (m TransferLeadership) Size() int { return 4 }

// Size implements node.Sizer.
func (m ChangeMembership) Size() int { return 8 + 4*len(m.Servers) }

// Size implements node.Sizer.
func (r AdminReply) Size() int { return 13 + len(r.Reason) }

func (m TransferLeadership) String() string { return fmt.Sprintf("TransferLeadership(to=%d)", m.To) }

func (m ChangeMembership) String() string {
	return fmt.Sprintf("ChangeMembership(id=%d servers=%v)", m.ID, m.Servers)
}

func (r AdminReply) String() string {
	s := fmt.Sprintf("AdminReply(id=%d %v leader=%d)", r.ID, r.Status, r.Leader)
	if r.Reason != "" {
		s += ": " + r.Reason
	}
	return s
}

// Refuses implements node.Refuser.
func (r AdminReply) Refuses() bool { return r.Status != OK }
