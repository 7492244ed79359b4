package plots

import (
	"slices"
	"time"
)

// Diagram is a space-time diagram (Lamport, "Time, Clocks, and the Ordering of Events in a
// Distributed System", 1978). Each machine is a horizontal line, time runs from left to right, and
// each message is an arrow from its send event to its receive event.
type Diagram struct {
	// ID is the id of the SVG element and the prefix of the ids inside it. It must be unique if a
	// page contains multiple diagrams.
	ID      string
	Title   string
	Caption string // text below the diagram, such as the seed and the command to reproduce it
	// Start and End specify the time range to draw. Anything outside this range is clipped.
	Start, End time.Duration
	Lifelines  []Lifeline // one per machine, from top to bottom
	Arrows     []Arrow
	Faults     []Band // drawn as shaded bands, with labels above the diagram
	// Types lists message types in a fixed order, so that each type has the same colour and dash
	// pattern in every diagram. Unlisted types are assigned the remaining styles in alphabetical
	// order.
	Types []string
	// Focus is a point in time to highlight with a vertical line labelled FocusLabel. The line is
	// omitted if FocusLabel is empty.
	Focus      time.Duration
	FocusLabel string
	Notes      []string // footnotes, for example about omitted data
}

// Lifeline is the history of one machine in a [Diagram].
type Lifeline struct {
	Name      string
	Stretches []Stretch // the machine's roles over time; must not overlap
	Incidents []Incident
	Calls     []Call
}

// Stretch is a period during which a machine's role does not change.
type Stretch struct {
	Start, End time.Duration
	Part       Part
	// Reign is the term or ballot number, which determines the fill colour.
	Reign int
	Label string // for example, "leader of term 3"
}

// Part is a machine's role, such as follower or leader.
type Part uint8

// The roles that a machine can have in a diagram.
const (
	Plain     Part = iota // a client, or a server whose protocol has no roles
	Following             // follower
	Standing              // candidate
	Leading               // leader
	Down                  // crashed
)

// Incident is an instantaneous event on a lifeline, such as a timeout or a crash.
type Incident struct {
	At    time.Duration
	Kind  IncidentKind
	Label string
	Event int // event number that scripts use to find the SVG element; zero to omit
}

// IncidentKind is the kind of an Incident.
type IncidentKind uint8

// The kinds of incident.
const (
	TimerExpired IncidentKind = iota
	SyncEnded
	SyncFailed
	Noted // an event logged by the protocol, such as "became leader"
	Booted
	Crashed
)

// Arrow is a message from one lifeline to another, or to itself.
type Arrow struct {
	From, To      int // indexes into Diagram.Lifelines
	Sent, Arrived time.Duration
	Type          string
	Label         string // description of the message, shown as a tooltip
	Fate          Fate
	Reason        string // why the message was lost, if it was
	Event         int    // event number that scripts use to find the SVG element; zero to omit
	Refusal       bool   // whether the message is a rejection, which is marked with a stop sign
}

// Fate describes whether a message was delivered, lost, duplicated or still in flight.
type Fate uint8

// The possible fates of a message. For a lost message, Arrow.Arrived is the time at which it was
// dropped.
const (
	Arrives  Fate = iota
	Lost          // never delivered
	Copied        // delivered as a duplicate
	UnderWay      // still in flight at the end of the diagram
)

// Call is a client operation, from invocation to response.
type Call struct {
	Start, End time.Duration
	Label      string
	Outcome    Outcome
	Blamed     bool // whether the operation is involved in a violation
}

// types returns all message types, in the order in which line styles are assigned.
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

// drawn returns the indexes of the message types that at least one arrow uses.
func (d *Diagram) drawn(types []string) []int {
	var used []int
	for i, t := range types {
		if slices.ContainsFunc(d.Arrows, func(a Arrow) bool { return a.Type == t }) {
			used = append(used, i)
		}
	}
	return used
}
