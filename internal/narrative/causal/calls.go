package causal

import (
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Index identifies a call by its position in Record.Calls. Calls and messages use indexes instead
// of pointers, so that the garbage collector does not have to scan millions of them.
type Index int32

// None stands for a missing call, such as the cause of a boot.
const None Index = -1

// Span is an interval of virtual time.
type Span struct{ Start, End time.Duration }

// Call records one invocation of a handler.
type Call struct {
	Machine  node.ID
	Event    sim.Kind // Delivered, Expired, Synced or Started
	Leads    bool     // whether the machine was leader just before the call
	Responds bool     // whether the call sent a client a response other than a redirect
	Delayed  bool     // whether the timer had a non-zero delay, unlike a batching timer
	Cause    Index
	Before   Index  // the previous call on the same machine
	Name     NameID // message type or timer name
	Message  uint64 // ID of the delivered message, or zero

	Began   time.Duration // for a sync, when the disk finished the preceding syncs
	Ready   time.Duration // when the message arrived, the timer expired or the sync completed
	Resumed time.Duration // the later of ready and the end of the machine's last pause
	At      time.Duration
	Done    time.Duration // when the call's simulated CPU time ended
}

// Message records a message that a machine sent.
type Message struct {
	From, To node.ID
	Cause    Index
	Name     NameID
	Sent     time.Duration
	// OnWire is the interval during which the message occupied its link. If bandwidth is unlimited,
	// it is an empty interval at the send time.
	OnWire Span

	// Request is the number assigned to the message's requestID, starting at 1. It is zero unless
	// the message is an rsm.Request or rsm.Reply.
	Request   int32
	Redirects bool
	Candidacy bool
	PreVote   bool
	Dropped   bool
	Reason    sim.Reason // why the message was dropped, or zero
	Lost      bool       // dropped even though the link and the receiver were up
	Term      uint64     // for a vote request, the sender's term, if it reports one
}

// requestID identifies a client operation. All retries of the operation and their replies share the
// same ID.
type requestID struct {
	session  rsm.ClientID
	sequence uint64
}

// Loss records a message that the network dropped even though the link and the receiver were up.
type Loss struct {
	At       time.Duration
	From, To node.ID
	Name     NameID
}

// Mark records a coverage point that a server reported.
type Mark struct {
	Call Index
	Text node.Mark
}

// Machine holds the record's state for one machine.
type Machine struct {
	Calls  []Index
	Starts []Index
	timers []setTimer
	Syncs  []begunSync // pending syncs, oldest first

	// The following fields describe the machine's next call, and are set before its event is
	// observed.
	inInbox  Span
	syncedBy Index

	Resumed  time.Duration
	diskIdle time.Duration
}

type setTimer struct {
	By      Index
	Delayed bool
}

type begunSync struct {
	By     Index
	number node.Sync
}

// NameID is an index into Record.Names.
type NameID int32
