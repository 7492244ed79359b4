package recording

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/narrative/narrator"
	"quorumlab/node"
)

// Mark is a notable event in a run, such as an election or a crash, to which the player can jump.
type Mark struct {
	At     time.Duration `json:"at"`
	Event  uint64        `json:"event"`
	Kind   string        `json:"kind"`
	Server int           `json:"server"` // server index, or -1 if not applicable
	Text   string        `json:"text"`
	Name   string        `json:"name"` // position name for use in links; see [Run.Find]

	entry uint64 // the new commit index, for a commit mark
}

// Commit is the compact form of a commit [Mark]. Its elements are the time, the event number, the
// server index and the new commit index.
type Commit [4]uint64

// splitMarks divides the run's notable events into commits, which are stored compactly in
// r.Commits, and all others, which go in r.Marks. The page generates the text and name for each
// commit itself.
func (r *Run) splitMarks() {
	r.Marks, r.Commits = []Mark{}, []Commit{}
	for _, m := range r.marks {
		if m.Kind == "commit" {
			r.Commits = append(r.Commits, Commit{uint64(m.At), m.Event, uint64(m.Server), m.entry})
		} else {
			r.Marks = append(r.Marks, m)
		}
	}
}

// marksOf returns the notable events in a run. Elections and commits are derived from server state
// changes, and the other marks come directly from events.
func marksOf(r *Run) []Mark {
	marks := []Mark{}
	add := func(event int, kind narrator.Kind, server int, text string) {
		if text != "" && server >= 0 {
			text = r.Servers[server] + " " + text
		}
		marks = append(marks, Mark{At: r.CloseUp.Events[event].At, Event: r.before + uint64(event+1), Kind: string(kind), Server: server, Text: text})
	}
	marker := narrator.NewMarker(r.hosts())
	for i, s := range r.CloseUp.Base {
		if r.before > 0 {
			marker.Resume(node.ID(i+1), s.View.Kind, s.View.Committed)
		}
	}
	for _, s := range r.CloseUp.States {
		if mark := marker.OfRole(node.ID(s.Server+1), s.View.Kind); mark.Kind != "" {
			add(s.Event, mark.Kind, s.Server, mark.Text+": "+s.View.Label())
		}
		if marker.Commits(s.View.Committed) {
			add(s.Event, narrator.Commit, s.Server, "")
			marks[len(marks)-1].entry = s.View.Committed
		}
	}
	for i := range r.CloseUp.Events {
		e := &r.CloseUp.Events[i]
		switch mark := marker.OfEvent(e); {
		case mark.Kind == narrator.Fault:
			add(i, mark.Kind, -1, mark.Text)
		case mark.Kind != "" && e.Machine > 0 && isServer(e.Machine):
			add(i, mark.Kind, int(e.Machine)-1, mark.Text)
		}
	}
	for _, v := range r.Violations {
		marks = append(marks, Mark{At: v.At, Event: v.Event, Kind: "violation", Server: -1, Text: v.Headline})
	}
	slices.SortStableFunc(marks, func(a, b Mark) int { return cmp.Compare(a.Event, b.Event) })
	count := make(map[string]int)
	for i, m := range marks {
		if r.before > 0 && m.Kind != "violation" {
			continue // names such as "vote:3" count from the start of the run, which this recording omits
		}
		count[m.Kind]++
		marks[i].Name = m.Kind
		if n := count[m.Kind]; n > 1 || m.Kind == "fault" {
			marks[i].Name = fmt.Sprintf("%s:%d", m.Kind, n)
		}
	}
	return marks
}
