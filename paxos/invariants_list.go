package paxos

import "quorumlab/node"

// Invariants implements node.InvariantLister. The properties proved in the papers come first.
func (inv *Invariants) Invariants() []node.Invariant {
	return []node.Invariant{
		{Name: agreement, Text: "No two servers learn different values for the same slot."},
		{Name: chosenStands, Text: "Once a value is chosen, no higher ballot has another one (P2b)."},
		{Name: chosenByQuorum, Text: "A server considers a value chosen only if a quorum has accepted it."},
		{Name: promiseNeverDown, Text: "An acceptor's promise never decreases."},
		{Name: acceptedBelow, Text: "An acceptor accepts nothing in a ballot below its promise (P1a)."},
		{Name: adoptsHighest, Text: "A leader proposes the value with the highest ballot that a quorum reports (P2c)."},
		{Name: oneValue, Text: "In a slot and ballot, all servers accept the same value."},
		{Name: oneLeader, Text: "A ballot has at most one leader."},
		{Name: preparedByQuorum, Text: "A leader has the promises of a quorum."},
		{Name: quorumsMeet, Text: "The quorums of both phases share a server."},
		{Name: acceptanceStands, Text: "An acceptor keeps an accepted value until it knows the chosen one."},
		{Name: acceptedAbove, Text: "A repaired acceptor accepts nothing in slots that it still considers lost."},
		{Name: noHole, Text: "Commands are applied in the order of their slots."},
		{Name: chosenNeverDown, Text: "The number of slots that a server knows to be chosen never decreases."},
		{Name: appliedNeverDown, Text: "The number of slots that a server has applied never decreases."},
		{Name: snapshotsAgree, Text: "Snapshots of the same slot are equal on all servers."},
		{Name: beyondWindow, Text: "A server proposes only in slots whose acceptors it knows."},
		{Name: beyondStop, Text: "Nothing is proposed after a stop of the configuration that may still be chosen."},
		{Name: heldInForce, Text: "Acceptances belong to the current configuration."},
		{Name: keeps, Text: "Acceptors that hear from a leader promise nothing to others."},
		{Name: readsOwnRound, Text: "A read waits until a quorum has confirmed the leader after the read arrived."},
		{Name: readsFresh, Text: "A read sees all commands that were applied before it."},
		{Name: leaseInTime, Text: "A leader's lease ends before another server can lead."},
		{Name: leaseAlone, Text: "No server becomes leader while another one holds a lease."},
	}
}
