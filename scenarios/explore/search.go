package explore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/system/parallel"
	"quorumlab/internal/worlds/describe"
)

// Bounds limit a search, in addition to the faults that the System allows.
type Bounds struct {
	Depth  int // maximum length of a schedule; zero means no limit
	States int // the search ends after the step in which it has found this many states; zero means no limit
	// Progress, if not nil, is called during the search, always from the same
	// goroutine.
	Progress func(Progress)
}

// Progress is the progress of a search.
type Progress struct {
	Depth  int     // the current step
	Part   float64 // part of this step that is done, from 0 to 1
	States int     // states found before this step
}

// Report is the result of a search or walk.
type Report struct {
	States int // number of different states
	Depth  int // all schedules up to this length were tried, or lead to the same state as one that was
	// Exhausted means that no longer schedule leads to a new state, so a failure that
	// was not found doesn't exist.
	Exhausted bool
	// Failure is the violation that was found, or nil.
	Failure error
	// Schedule is the list of steps that lead to the failure, one sentence each. After
	// a search, no schedule to a failure is shorter.
	Schedule []string
	// Steps are the same steps, for [Replay].
	Steps []Step
	// Commands are the same steps for package trace, after a command that starts the cluster.
	Commands []string
}

func (r Report) String() string {
	scope := fmt.Sprintf("of up to %d steps", r.Depth)
	if r.Exhausted {
		scope = fmt.Sprintf("(after %d steps, no schedule reaches a new state)", r.Depth)
	}
	if r.Failure == nil {
		return fmt.Sprintf("%d states; no violation in any schedule %s", r.States, scope)
	}
	text := fmt.Sprintf("%d states; violation after %d steps: %v", r.States, len(r.Schedule), r.Failure)
	for i, step := range r.Schedule {
		text += fmt.Sprintf("\n%3d. %s", i+1, strings.ReplaceAll(step, "\n", " "))
	}
	return text
}

// path is a schedule: its last step, and the path before it.
type path struct {
	before *path
	step   Step
	failed bool // whether the last step fails
}

// steps returns the steps in order.
func (p *path) steps() []Step {
	var reversed []Step
	for ; p != nil; p = p.before {
		reversed = append(reversed, p.step)
	}
	for i, j := 0, len(reversed)-1; i < j; i, j = i+1, j-1 {
		reversed[i], reversed[j] = reversed[j], reversed[i]
	}
	return reversed
}

// replay returns the world after a schedule.
func replay(s *System, schedule []Step) *world {
	w := newWorld(s)
	for _, step := range schedule {
		w.take(step)
	}
	return w
}

// successor is a state that was reached.
type successor struct {
	hash uint64
	path *path
}

// Search tries every schedule of a system, breadth first, within bounds. It uses all
// cores, but the report doesn't depend on their number.
func Search(s System, bounds Bounds) Report {
	s.validate()
	if s.Exchanges {
		s.noise = learnNoise(&s)
	}
	first := newWorld(&s)
	if first.failure != nil {
		return Report{States: 1, Failure: first.failure}
	}
	seen := map[uint64]bool{first.hash(): true}
	report := Report{}
	frontier := []*path{nil}
	for len(frontier) > 0 {
		full := bounds.States > 0 && len(seen) >= bounds.States
		if full || bounds.Depth > 0 && report.Depth == bounds.Depth {
			report.States = len(seen)
			return report
		}
		var next []*path
		progress := func(part float64) {
			if bounds.Progress != nil {
				bounds.Progress(Progress{report.Depth + 1, part, len(seen)})
			}
		}
		for _, a := range expand(&s, frontier, progress) {
			if seen[a.hash] && !a.path.failed {
				continue
			}
			seen[a.hash] = true
			if a.path.failed {
				report.States, report.Depth = len(seen), report.Depth+1
				report.describeSchedule(&s, a.path.steps())
				return report
			}
			next = append(next, a.path)
		}
		frontier = next
		if len(next) > 0 {
			report.Depth++
		}
	}
	report.States, report.Exhausted = len(seen), true
	return report
}

// chunkSize is the number of states that a goroutine expands at a time.
const chunkSize = 64

// expand takes every possible next step from each state. It returns the new states in
// the order of the frontier, and calls tried as it proceeds.
func expand(s *System, frontier []*path, progress func(part float64)) []successor {
	parts := make([][]successor, (len(frontier)+chunkSize-1)/chunkSize)
	_ = parallel.For(context.Background(), 0, len(parts), func(i int) error { // it can't fail
		for _, p := range frontier[i*chunkSize : min((i+1)*chunkSize, len(frontier))] {
			parts[i] = append(parts[i], successors(s, p)...)
		}
		return nil
	}, func(done int) { progress(float64(done-1) / float64(len(parts))) })
	return slices.Concat(parts...)
}

// successors returns all states that are one step further.
func successors(s *System, p *path) []successor {
	schedule := p.steps()
	w := replay(s, schedule)
	steps := w.steps()
	reached := make([]successor, 0, len(steps))
	for i, step := range steps {
		if i > 0 {
			w = replay(s, schedule) // the last world has already taken another step
		}
		w.take(step)
		reached = append(reached, successor{w.hash(), &path{p, step, w.failure != nil}})
	}
	return reached
}

// describeSchedule replays a schedule and describes each step.
func (r *Report) describeSchedule(s *System, schedule []Step) {
	r.Steps = schedule
	w := newWorld(s)
	for _, step := range schedule {
		text := w.describeStep(step)
		if command := w.command(step); command != "" {
			r.Commands = append(r.Commands, command)
		}
		w.take(step)
		if c, ok := w.judge.(Client); ok {
			for _, note := range c.Notes() {
				text += ". " + note
			}
		}
		for _, l := range w.arrived {
			text += fmt.Sprintf("; %s gets %s from %s", name(l.To), describe.Value(l.Message), name(l.From))
		}
		r.Schedule = append(r.Schedule, text)
	}
	r.Failure = w.failure
}
