package plots

import (
	"slices"
	"time"
)

// Diagram is a space-time diagram (Lamport, "Time, Clocks, and the Ordering of Events
// in a Distributed System", 1978). Each machine has a line, time runs from left to right, and an
// arrow for each message leads from its sending to its arrival.
type Diagram struct {
	// ID must be unique if a page contains several diagrams. References inside the diagram use it.
	ID      string
	Title   string
	Caption string // below the picture: the seed and the command that draws it again
	// Start and End are the window to draw. Anything beyond is cut off.
	Start, End time.Duration
	Lifelines  []Lifeline // from top to bottom
	Arrows     []Arrow
	Faults     []Band // shaded, with labels above
	// Types lists message types, so that each has the same colour and dashes in every picture.
	// Other types follow in alphabetical order.
	Types []string
	// Focus is a marked time with a label. There is no mark if FocusLabel is empty.
	Focus      time.Duration
	FocusLabel string
	Notes      []string // below the picture, for example about omitted data
}

// Lifeline is the history of one machine.
type Lifeline struct {
	Name      string
	Stretches []Stretch // they must not overlap
	Incidents []Incident
	Calls     []Call
}

// Stretch is a period in which a machine had one role.
type Stretch struct {
	Start, End time.Duration
	Part       Part
	// Reign is the number of the term or ballot. It selects the shade.
	Reign int
	Label string // "leader of term 3"
}

// Part is the role of a machine.
type Part uint8

// The parts.
const (
	Plain     Part = iota // no role: a client, or a server of a protocol without roles
	Following             // follower
	Standing              // candidate
	Leading               // leader
	Down                  // crashed
)

// Incident is an event without a duration.
type Incident struct {
	At    time.Duration
	Kind  IncidentKind
	Label string
	Event int // the number by which a page finds it, or zero
}

// IncidentKind is the kind of an Incident.
type IncidentKind uint8

// The kinds of incidents.
const (
	TimerExpired IncidentKind = iota
	SyncEnded
	SyncFailed
	Noted // a note of the protocol, such as "became leader"
	Booted
	Crashed
)

// Arrow is a message from one lifeline to another, or to itself.
type Arrow struct {
	From, To      int // lifelines, counted from 0
	Sent, Arrived time.Duration
	Type          string
	Label         string // the message, shown when the reader points at it
	Fate          Fate
	Reason        string // why it was lost
	Event         int    // the number by which a page finds it, or zero
	Refusal       bool   // it gets a stop sign
}

// Fate is the end of a message.
type Fate uint8

// The fates. Arrived is also the time at which a message is lost.
const (
	Arrives  Fate = iota
	Lost          // never arrives
	Copied        // a duplicate arrives
	UnderWay      // still in flight at the end of the window
)

// Call is an operation of a client, from call to return.
type Call struct {
	Start, End time.Duration
	Label      string
	Outcome    Outcome
	Blamed     bool // part of a violation
}

// types returns all message types, in the order of their styles.
func (d *Diagram) types() []string {
	var others []string
	for _, a := range d.Arrows {
		if !slices.Contains(d.Types, a.Type) && !slices.Contains(others, a.Type) {
			others = append(others, a.Type)
		}
	}
	slices.Sort(others)
	return append(slices.Clone(d.Types), others...)
}

// drawn returns the indices of the types that occur in the picture.
func (d *Diagram) drawn(types []string) []int {
	var used []int
	for i, t := range types {
		if slices.ContainsFunc(d.Arrows, func(a Arrow) bool { return a.Type == t }) {
			used = append(used, i)
		}
	}
	return used
}
