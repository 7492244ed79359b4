package paxos

import (
	"quorumlab/node"
	"quorumlab/rsm"
)

// The messages have the names from Paxos Made Simple §2.2, where it has them. They have
// no sender field, because node.Handler.Receive gets the sender. 1a, 1b, 2a and 2b are
// the usual numbers of the messages of the two phases.

// Proposal is a value proposed for a slot in a ballot.
type Proposal struct {
	Slot    Slot
	Ballot  Ballot
	Request rsm.Request // a no-op has no client
}

// Prepare (1a) asks an acceptor to promise that it accepts nothing in lower ballots. It
// covers all slots from First on, which makes this Multi-Paxos (Paxos Made Simple §3).
type Prepare struct {
	Ballot Ballot
	First  Slot // the proposer knows the chosen values of all earlier slots
	// HandedOver is a ballot whose leader has asked the proposer to take over.
	// Acceptors then don't protect that leader or earlier ones. Zero means none.
	HandedOver Ballot
	// Trial means that the proposer only asks whether the acceptor would promise
	// (Config.PreVote).
	Trial bool
}

// Promise (1b) gives the promise. It is sent once the acceptor's disk holds it.
type Promise struct {
	Ballot Ballot
	// Chosen is the highest slot up to which the acceptor knows all chosen values. The
	// proposer must know them too before it counts this promise.
	Chosen Slot
	// Accepted holds the proposal that the acceptor accepted last in each slot after
	// Chosen.
	Accepted []Proposal
	// Since is the first slot of the configuration in which the acceptor accepted them.
	// It is only used if membership changes stop their configuration (ByStop).
	Since Slot
	// Trial means that the acceptor would promise, but has not.
	Trial bool
}

// Accept (2a) asks an acceptor to accept values in one or more consecutive slots. It
// also says which slots are chosen, which saves a message.
type Accept struct {
	Ballot   Ballot
	First    Slot          // the slot of the first request
	Requests []rsm.Request // at least one
	Chosen   Slot          // all slots up to here are chosen, according to the leader
	Since    Slot          // the first slot of the leader's configuration, as in Promise
	Round    uint64        // if not zero, the message replaces the heartbeat with this number
}

// Accepted (2b) says that the acceptor has accepted the values in the slots from First
// to Last in this ballot. It is sent once the acceptor's disk holds them.
type Accepted struct {
	Ballot      Ballot
	First, Last Slot
	Round       uint64 // of the Accept that this answers; may be zero
}

// Nack tells a proposer that the acceptor has promised a higher ballot. Paxos is
// correct without it, but the proposer would wait in vain (end of Paxos Made Simple
// §2.2).
//
// An acceptor that hears from a leader also refuses promises to other servers
// (Config.KeepLeader). Promised is then that leader's ballot, which may be the lower
// one.
type Nack struct {
	Ballot   Ballot // the refused ballot
	Promised Ballot // the ballot that the acceptor has promised instead
	// Trial means that the acceptor has not promised that ballot, but is asking itself
	// whether others would. Only a proposer that is no further gives up because of
	// that.
	Trial bool
}

// Heartbeat says that a leader is alive, and which slots are chosen.
type Heartbeat struct {
	Ballot Ballot
	Chosen Slot // all slots up to here are chosen
	// Overdue, if not zero, asks about the slots after Chosen up to this one, which
	// were proposed some time ago. The acceptor answers with Accepted for those that it
	// has accepted, and with Missing for the others.
	Overdue Slot
	// Round numbers the heartbeats of a ballot. The reply has the same number.
	Round uint64
}

// HeartbeatReply says that the acceptor is alive and has promised no higher ballot.
type HeartbeatReply struct {
	Ballot Ballot
	Round  uint64
	Chosen Slot // the acceptor knows all chosen values up to here
}

// Missing asks the leader to repeat its proposals in the slots from First to Last.
type Missing struct {
	Ballot      Ballot
	First, Last Slot
}

// Decision says which slots are chosen (Config.EagerCommit).
type Decision struct {
	Ballot Ballot
	Chosen Slot // all slots up to here are chosen
}

// HandOver asks a server to take over from the leader of a ballot.
type HandOver struct {
	Ballot Ballot
}

// Known says up to which slot the sender knows all chosen values.
type Known struct {
	Chosen   Slot
	Answered bool // this is an answer, and gets none, so that two servers don't answer each other forever
}

// CatchUpRequest asks for the values chosen from First on.
type CatchUpRequest struct {
	First Slot
}

// CatchUp holds chosen values. Unlike accepted ones, they are valid in every ballot.
type CatchUp struct {
	First    Slot          // the slot of the first request
	Requests []rsm.Request // chosen in consecutive slots
	Chosen   Slot          // the sender knows all chosen values up to here
}

// SnapshotChunk is a part of a snapshot. It replaces chosen values that the sender no
// longer has.
type SnapshotChunk struct {
	At     Slot // the last slot in the snapshot
	Offset int  // position of the chunk in the snapshot
	Data   []byte
	Total  int // length of the whole snapshot
}

// SnapshotRequest asks for the part of a snapshot from an offset on.
type SnapshotRequest struct {
	First  Slot // as in CatchUpRequest
	At     Slot
	Offset int
}

// FillRequest asks the leader to have a value chosen in every slot up to the given one.
// The sender is an acceptor that has lost what it accepted there.
type FillRequest struct {
	Through Slot
}

// MessagePurposes implements node.PurposeLister.
func (s *Server) MessagePurposes() [node.Purposes]string { return FaultTargets().Messages }
