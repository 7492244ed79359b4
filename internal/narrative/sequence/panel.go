package sequence

import (
	"cmp"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
)

// Panel is the content of one protocol's half of a slide, without any coordinates.
type Panel struct {
	Name    string // of the protocol
	Lanes   []Lane // from top to bottom
	Columns []*Column
	Points  []*Point // in the order in which they happened

	Before, After Logs
	IndexName     string   // heading of the log indexes, such as "slot"
	TermName      string   // meaning of the number in a log cell, such as "ballot"
	Notation      []string // explanations of the labels, for the legend

	Continues bool // whether the episode continues on another slide

	OmitsUndeliverable bool // whether a broadcast is drawn without its copy to a crashed server

	until time.Duration // time of the last event
	end   position      // of the logs at the end
}

// Lane is the lifeline of one machine.
type Lane struct {
	Machine node.ID
	Name    string
	Initial Condition
	Spare   bool // whether this server is not a member at the start of the episode
	Below   bool // whether this is a client that is drawn below the servers
}

// Condition determines how a lifeline is drawn.
type Condition struct {
	Role                   node.Role
	Down, Paused, Isolated bool
}

func (c Condition) isAvailable() bool { return !c.Down && !c.Paused && !c.Isolated }

// Point is an event on a lifeline.
type Point struct {
	Machine node.ID
	Call    causal.Index // None for an incident
	At      time.Duration
	Mark    Mark
	After   Condition

	// Column contains a point that no arrow touches. It is nil for other points, and for those that
	// precede the first column.
	Column   *Column
	Trailing bool // whether the point follows all other events in Column

	position position
}

// CompareTimes compares the times of two events. It returns zero if they are less than 0.1 ms
// apart, which is the precision of a diagram's labels.
func CompareTimes(a, b time.Duration) int {
	const resolution = 100 * time.Microsecond
	if (a - b).Abs() < resolution {
		return 0
	}
	return cmp.Compare(a, b)
}

// Mark is the symbol on a point.
type Mark int

// The symbols on lifelines.
const (
	NoMark Mark = iota
	Timeout
	Elected
	Commit
	Crash
	Restart
	Violated // on the machine whose last call violated an invariant
	Chosen   // on the acceptor that completes a majority in single-decree Paxos
	Skipped  // a change whose cause is not drawn

	// The remaining symbols appear in the life of a queue message. If multiple symbols apply to a
	// point, the last one takes precedence.
	Expiry
	Removal
	DatabaseWrite
	SkippedEffect
	Effect
	DuplicateEffect
)

// Column is one step of a diagram, typically a broadcast and its responses.
type Column struct {
	Kind                ColumnKind
	At                  time.Duration // of the first event
	Requests, Responses []*Arrow
	Top, Bottom         []Line // labels above and below the lifelines
	ClusterWide         bool   // whether the column shows a fault that is not confined to one lifeline

	// Gap is set for a break that skips changes on which later events depend. Logs then contains the
	// logs after the break, unless the first or last logs of the panel serve that purpose.
	Gap  bool
	Logs *Logs

	client     node.ID  // that the label names, or zero
	summarises bool     // whether the label of a break mentions omitted events
	position   position // of the first event
	generation int      // counts the message delays between the panel's start and this column
}

// ColumnKind is the kind of a [Column].
type ColumnKind int

// The kinds from RequestColumn on contain arrows.
const (
	FaultColumn     ColumnKind = iota // a crash, a pause, a partition or another fault
	RepairColumn                      // the end of a fault, or an operator's request
	WaitColumn                        // a break in the time axis
	ViolationColumn                   // the failure that ends a run
	NoteColumn                        // an event without messages, such as a takeover or a side effect
	RequestColumn                     // from a client to a server
	ReplyColumn                       // from a server to a client
	ElectionColumn
	ReplicationColumn
)

// Line is a line of a label: bold text followed by regular text.
type Line struct {
	Bold, Plain string
	Rejection   bool
}

// Arrow is a message.
type Arrow struct {
	ID       uint64 // as in sim.Event.MessageID
	From, To node.ID
	Label    node.DiagramLabel

	// Sent is nil if the message was sent much earlier. Received is nil if the message was lost, or
	// if it arrives much later.
	Sent, Received *Point

	Lost      bool
	Response  bool
	Rejection bool
	Duplicate bool // whether this is the second arrival of another arrow in its column
	Slow      bool // whether this copy of a broadcast took much longer than another copy
	Late      bool // whether this response arrived after its receiver already had a quorum

	message *message
}

// Logs is an excerpt from the logs of all servers at one point in time.
type Logs struct {
	Next    causal.Index       // first call after that point in time
	Indexes []uint64           // ascending, and consecutive except around an overwritten or cited entry
	Cells   map[node.ID][]Cell // parallel to Indexes
	Down    map[node.ID]bool
	Last    map[node.ID]uint64 // index of each server's last entry, which may lie outside Indexes

	// Sampled contains the call before which each log was read. It follows Next if the log includes
	// omitted messages that were in flight.
	Sampled map[node.ID]causal.Index
	Skipped map[node.ID]bool // whether omitted events have changed the log since it was last shown
}

// Cell is a position in a server's log. The zero value is an empty position.
type Cell struct {
	Term, Command string
	Committed     bool
	Compacted     bool // the entry has been replaced by a snapshot

	// TermRank numbers the terms of the run's log entries from 1, so it is the same on every slide.
	// It is zero if the term is unknown.
	TermRank int
}

// UnknownTerm is the Term of a [Cell] whose value the server has learned without its ballot.
const UnknownTerm = "learned"
