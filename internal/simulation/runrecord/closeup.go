package runrecord

import (
	"time"

	"quorumlab/internal/simulation/picture"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// CloseUp is a detailed recording of part of a run. It contains every event in that part, and every
// change to the servers' state.
type CloseUp struct {
	Servers    int // number of servers, including spares
	Events     []sim.Event
	Timers     []string // timer name for each element of Events; empty unless a timer expired
	SentAt     map[uint64]time.Duration
	Base       []ServerState // state of each server before the first event
	States     []ServerState
	Entries    []EntryChange
	Insights   []InsightChange
	Messages   []string    // the protocol's message types, if it lists them
	Legend     node.Legend // the protocol's legend, if it provides one
	Affected   []Affected
	Conditions []Condition          // from the start of the run; nil for a run that Explore found
	Picture    *picture.Board       // diagram of the service's state, or nil if it has none
	Describer  rsm.CommandDescriber // describes the state machine's commands; may be nil
}

// RequestText returns a description of the command in a client request. It returns "" if m is not a
// client request or the state machine cannot describe commands.
func (c *CloseUp) RequestText(m node.Message) string {
	if request, ok := m.(rsm.Request); ok && c.Describer != nil && len(request.Command) > 0 {
		return c.Describer.DescribeCommand(request.Command)
	}
	return ""
}

// ServerState is the state of a server immediately after an event.
type ServerState struct {
	Event  int    `json:"e"` // index into CloseUp.Events, or -1 for the initial state
	Server int    `json:"m"` // zero-based server index
	View   View   `json:"v"`
	Text   string `json:"t"`           // the server's description of itself
	Extra  string `json:"q,omitempty"` // contents of the server's state machine
}

// Affected lists the servers and network links that a fault affected. Clients are excluded.
type Affected struct {
	Fault   sim.Fault
	Servers []node.ID
	Links   [][2]node.ID
}

// Condition describes the effect of faults on the servers from time At until the next Condition. The
// fault schedule is no substitute, because a fault can be intermittent, wait for an election, or end
// early. Servers are numbered from 0.
type Condition struct {
	At     time.Duration `json:"at"`
	Paused []int         `json:"paused,omitempty"`
	Wiped  []int         `json:"wiped,omitempty"` // servers that will next start with an empty disk
	Cut    [][2]int      `json:"cut,omitempty"`   // directed links that carry no messages
}

// EntryChange records that an event added or replaced an entry in a server's log. Place is the
// entry's log index.
type EntryChange struct {
	Event  int    `json:"e"`
	Server int    `json:"m"`
	Place  uint64 `json:"i"`
	Entry  Entry  `json:"x"`
}

// InsightChange records a server's [node.Insight], such as its election timer and votes, after an
// event. If the server is down, it describes the contents of the disk instead.
type InsightChange struct {
	Event  int `json:"e"` // index into CloseUp.Events, or -1 for the initial state
	Server int `json:"m"`
	node.Insight
	Deadline time.Duration `json:"deadline,omitempty"` // when the timer expires, or zero if it isn't set
	Disk     *Disk         `json:"disk,omitempty"`
}

// Disk describes the persistent state of a server that has crashed.
type Disk struct {
	// First and Last are the range of log indexes at the time of the crash. Entries up to Stored
	// were synced, and later entries may have been lost.
	First  uint64 `json:"first"`
	Last   uint64 `json:"last"`
	Stored uint64 `json:"stored"`
	// Term and Summary describe the server as of the last time that all its writes were synced.
	Term    string `json:"term"`
	Summary string `json:"summary"`
}

// Stretch is a contiguous range of a run's events.
type Stretch struct {
	First, Last uint64 // event numbers, inclusive
	Start, End  time.Duration
	Focus       time.Duration
	Label       string // description of what happens at Focus
	Note        string // explains which events are omitted, if any
}
