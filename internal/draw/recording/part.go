package recording

import (
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/shell"
	"quorumlab/lab"
)

// Part records the events numbered first to last of a finished run, and positions the cursor at
// focus. The times argument must contain the time of every event in the run. Part replays the run
// from r, so it works with any protocol and scenario.
func Part(r *lab.Result, times []time.Duration, first, last uint64, focus time.Duration) *Run {
	last = min(last, uint64(len(times)))
	if first > last { // the range is empty, so show the preceding event, if any
		first = max(last, 1)
		last = min(first, uint64(len(times)))
	}
	run := describeRun(&Run{Result: r, CloseUp: r.CloseUp(first, last), before: first - 1, times: times}, 0)
	run.marks = slices.DeleteFunc(run.marks, func(m Mark) bool { return m.Event < first || m.Event > last })
	run.splitMarks()
	run.Position = Position{min(focus, r.Length), min(max(run.EventAt(focus), first), last)}
	if link, err := ParseLink(r.Link()); err == nil {
		run.Link = link.String()
		run.Play = CommandFor(run)
	}
	return run
}

// Versus is the separator between the links of two runs that are shown side by side.
const Versus = "~vs~"

// CommandFor returns the command line that opens the runs side by side in the player, at the first
// run's position. It returns "" if any run has no link.
func CommandFor(runs ...*Run) string {
	var links []string
	for i, r := range runs {
		link, err := ParseLink(r.Link)
		if err != nil {
			return ""
		}
		if i == 0 {
			link.At = r.Position.At.String()
		}
		links = append(links, link.String())
	}
	return shell.Quorumlab("play", strings.Join(links, Versus))
}

// Details describes all the events that are in memory, split into the chunks that the page expects.
func (r *Run) Details() []Detail {
	first, end := r.before+1, r.before+uint64(len(r.CloseUp.Events))
	var details []Detail
	for len(details) == 0 || first <= end {
		next := (first-1)/ChunkEvents*ChunkEvents + ChunkEvents + 1
		details = append(details, r.Detail(first, min(next-1, end)))
		first = next
	}
	return details
}
