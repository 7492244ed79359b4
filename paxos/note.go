package paxos

import (
	"fmt"

	"quorumlab/node"
)

// Coverage points for rare events that a sweep should exercise.
const (
	Duel              node.Mark = "paxos: a candidate is overtaken by another"
	QuorumLost        node.Mark = "paxos: a leader steps down without a quorum"
	MembersChanged    node.Mark = "paxos: new members are in force"
	HoleFilled        node.Mark = "paxos: a new leader fills a hole"
	CaughtUp          node.Mark = "paxos: a server is handed chosen values"
	SnapshotInstalled node.Mark = "paxos: a server is handed a snapshot"
	LateAccepted      node.Mark = "paxos: an acceptance of a leader's former ballot arrives"
	LeaseExpired      node.Mark = "paxos: a read finds the lease expired"
	HandedOver        node.Mark = "paxos: a leader hands over"
	Repaired          node.Mark = "paxos: an acceptor is repaired after damage"
)

// These types are the notes that a server emits for observers of a run (see node.Env.Note). For
// performance, executing a command emits no notes.

// Preparing is emitted when a server starts phase 1.
type Preparing struct{ Ballot Ballot }

// BecameLeader is emitted when a server completes phase 1 with promises from a quorum.
type BecameLeader struct{ Ballot Ballot }

// Preempted is emitted when a server abandons the ballot that it was preparing or leading because
// of another server's ballot.
type Preempted struct {
	Ballot Ballot // the server's own ballot
	By     Ballot // a higher ballot, or the ballot of an active leader
}

// SteppedDown is emitted when a leader abandons its ballot because it has lost contact with a
// quorum.
type SteppedDown struct{ Ballot Ballot }

// MembershipChanged is emitted when a new membership takes effect.
type MembershipChanged struct{ Membership Membership }

func (n MembershipChanged) String() string {
	return fmt.Sprintf("%v decide from slot %d on", n.Membership.Servers, n.Membership.From)
}

func (n SteppedDown) String() string {
	return fmt.Sprintf("stepped down from ballot %v: no quorum answers", n.Ballot)
}

func (n Preparing) String() string { return fmt.Sprintf("preparing ballot %v", n.Ballot) }

func (n BecameLeader) String() string { return fmt.Sprintf("became leader of ballot %v", n.Ballot) }

func (n Preempted) String() string {
	return fmt.Sprintf("pre-empted in ballot %v by %v", n.Ballot, n.By)
}
