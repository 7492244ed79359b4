package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"quorumlab/internal/simulation/describe"
	"quorumlab/internal/simulation/hosts"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// SpaceTimeName exists for Quorumlab's reports. It returns the file name of the space-time diagram
// that report.Compare writes for the run.
func (r *Result) SpaceTimeName() string {
	return fmt.Sprintf("%s-spacetime-%s.svg", filesOf(r).artifactPrefix(), names.File(r.Protocol.Name, "-"))
}

// SpaceTime renders events as a plain-text space-time diagram, with a row for each event and a
// column for each machine. Faults appear in the rightmost column.
func SpaceTime(events []sim.Event) string { return spaceTime(events, nil) }

func spaceTime(events []sim.Event, names hosts.Names) string {
	var machines []node.ID
	for _, e := range events {
		if e.Machine != 0 && !slices.Contains(machines, e.Machine) {
			machines = append(machines, e.Machine)
		}
	}
	slices.Sort(machines)
	columns := make([][]string, len(machines)+1) // the last column is for events that have no machine
	width := make([]int, len(columns))
	for i, id := range machines {
		width[i] = len(names.Of(id))
	}
	for _, e := range events {
		at, text := slices.Index(machines, e.Machine), brief(e, names)
		if at < 0 {
			at = len(machines)
		}
		for i := range columns {
			cell := ""
			if i == at {
				cell = text
			}
			columns[i] = append(columns[i], cell)
			width[i] = max(width[i], utf8.RuneCountInString(cell))
		}
	}
	var b strings.Builder
	line := func(time string, cell func(i int) string) {
		fmt.Fprintf(&b, "%12s", time)
		for i := range columns {
			fmt.Fprintf(&b, "  %-*s", width[i], cell(i))
		}
		b.WriteByte('\n')
	}
	line("", func(i int) string {
		if i < len(machines) {
			return names.Of(machines[i])
		}
		return ""
	})
	for n, e := range events {
		line(fmt.Sprintf("%.6fs", e.At.Seconds()), func(i int) string { return columns[i][n] })
	}
	lines := strings.Split(b.String(), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return strings.Join(lines, "\n")
}

// briefMessage is implemented by messages that provide a short description of themselves.
type briefMessage interface{ Brief() string }

// brief returns a short description of an event for a cell of the space-time diagram.
func brief(e sim.Event, names hosts.Names) string {
	message := func() string {
		if m, ok := e.Message.(briefMessage); ok { // more informative than the type name
			return m.Brief()
		}
		return describe.Name(e.Message)
	}
	switch e.Kind {
	case sim.Sent:
		return "→ " + names.Of(e.Peer) + " " + message()
	case sim.Delivered:
		return "← " + names.Of(e.Peer) + " " + message()
	case sim.Dropped:
		return "✗ " + names.Of(e.Peer) + " " + message() + " " + e.Reason.String()
	case sim.Expired:
		return cmp.Or(e.TimerName, fmt.Sprintf("timer %d", e.Timer))
	case sim.Synced:
		if e.Err != nil {
			return "sync failed"
		}
		return "synced"
	case sim.Started:
		return "boots"
	case sim.Crashed:
		return "crashes"
	case sim.Exited:
		return "exits"
	case sim.Noted:
		return "! " + oneLineNote(names.Note(e.Note))
	case sim.FaultBegan:
		return "begins: " + names.Replace(label(e.Note))
	case sim.FaultEnded:
		return "ends: " + names.Replace(label(e.Note))
	}
	return e.Kind.String()
}

func label(note any) string {
	if f, ok := note.(sim.Fault); ok {
		return sim.Describe(f).Short
	}
	return fmt.Sprint(note)
}

// oneLineNote formats a note for a label.
func oneLineNote(note string) string {
	return names.Truncate(strings.ReplaceAll(strings.TrimSpace(note), "\n", " "), 60)
}
