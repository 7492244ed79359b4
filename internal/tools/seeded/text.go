package seeded

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/text/names"
)

// Limits on how many items the text report shows.
const (
	shownLines = 20
	shownSeeds = 10
	shownCalls = 3
	shownStuck = 8

	shownRaceFrames = 5 // for each access
)

// Print writes a human-readable report, with a summary line for each test followed by its failures.
// The paint function adds colour to a verdict.
func (r *Report) Print(w io.Writer, paint func(verdict string) string) error {
	p := &printer{allOutput: r.allOutput, paint: paint}
	multiplePackages := slices.ContainsFunc(r.Tests, func(t *Result) bool { return t.Package != r.Tests[0].Package })
	for _, t := range r.Tests {
		name := t.Test
		if multiplePackages {
			name = t.Package + " " + name
		}
		p.test(name, t)
	}
	for _, note := range r.Notes {
		p.line(0, "Note: %s", note)
	}
	if r.whileShrinking {
		p.line(0, "Shrinking was interrupted.")
	} else if r.Interrupted {
		p.line(0, "Interrupted: not all seeds have run.")
	}
	if len(r.Tests) > 0 && !slices.ContainsFunc(r.Tests, func(t *Result) bool { return t.Verdict != VerdictSkipped }) {
		p.line(0, "No verdict: all tests were skipped, or --run matches none of their subtests.")
	}
	_, err := io.WriteString(w, p.text.String())
	return err
}

type printer struct {
	allOutput bool
	paint     func(verdict string) string
	text      strings.Builder
}

// line prints an indented line. It escapes control characters, which come from the test's output
// and which a terminal would interpret.
func (p *printer) line(depth int, format string, arguments ...any) {
	p.text.WriteString(strings.Repeat("  ", depth))
	p.text.WriteString(names.EscapeControls(fmt.Sprintf(format, arguments...), "\t"))
	p.text.WriteByte('\n')
}

func (p *printer) test(name string, t *Result) {
	p.text.WriteString(p.paint(t.Verdict) + strings.Repeat(" ", len(VerdictViolation)-len(t.Verdict)))
	p.line(1, "%s: %s", name, t.summary())
	if t.Problem != "" && t.Verdict == VerdictViolation {
		p.line(1, "Warning: %s.", t.Problem)
	} else if t.Problem != "" {
		p.line(1, "No verdict: %s.", t.Problem)
	}
	if t.Output != "" {
		p.output(1, t.Output)
	}
	for _, c := range t.Causes {
		p.cause(c)
	}
	if t.Changed != "" {
		p.line(1, "%s", t.Changed)
	}
	for _, line := range t.Earlier {
		p.line(1, "Earlier failure: %s.", strings.TrimPrefix(line, t.Test+": "))
	}
	for _, note := range t.Notes {
		p.line(1, "Note: %s.", note)
	}
}

// summary returns a phrase such as "3 of 20 seeds failed".
func (r *Result) summary() string {
	all := count(r.Seeds, "seed", "seeds")
	switch {
	case r.Seeds == 0:
		return "not run"
	case r.Failed > 0 && r.Unknown > 0:
		return fmt.Sprintf("%d of %s failed, and %d had no verdict", r.Failed, all, r.Unknown)
	case r.Failed > 0:
		return fmt.Sprintf("%d of %s failed", r.Failed, all)
	case r.Unknown > 0:
		return fmt.Sprintf("%d of %s had no verdict", r.Unknown, all)
	case r.Skipped == r.Seeds:
		return all + " skipped"
	case r.Skipped > 0:
		return fmt.Sprintf("%d of %s passed, and %d skipped the test", r.Seeds-r.Skipped, all, r.Skipped)
	}
	return all + " passed"
}

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

func (p *printer) cause(c *Cause) {
	seeds := strings.Trim(fmt.Sprint(c.Seeds[:min(len(c.Seeds), shownSeeds)]), "[]")
	if len(c.Seeds) > shownSeeds {
		seeds += " …"
	}
	p.line(0, "")
	p.line(1, "%s", c.Cause)
	p.line(2, "%s: %s", count(len(c.Seeds), "seed", "seeds"), seeds)
	p.outputOf(c)
	p.allGoroutines(c.Goroutines)
	if c.Busy {
		p.line(2, "Most of this run was spent computing, which is slower in the simulator. If the test only missed a deadline, confirm the failure with go test.")
	}
	if c.Files != "" {
		p.line(2, "The files that the test wrote are in %s", c.Files)
	}
	p.line(2, "To reproduce it:")
	p.line(3, "%s", c.Command)
	if c.Shrunk != nil {
		p.shrunk(c.Shrunk)
		if c.Virtual > 0 && slices.ContainsFunc(c.Shrunk.Switches, func(s Switch) bool { return s.At > c.Virtual }) {
			p.line(2, "The run with fewer switches fails later than the run shown above.")
		}
	}
	p.line(0, "")
}

func (p *printer) outputOf(c *Cause) {
	switch {
	case c.Output == "": // an interrupted shard does not save the output
		return
	case !p.allOutput && strings.Contains(c.Output, raceWarning):
		p.firstRace(c)
		return
	case c.Virtual > 0:
		p.line(2, "Output of seed %d, which ended after %v of virtual time:", c.Seed, rounded(c.Virtual))
	default:
		p.line(2, "Output of seed %d:", c.Seed)
	}
	p.output(3, c.Output)
}

// firstRace prints the two accesses of a run's first data race. The end of the output would show
// only where the goroutines of the last race were created.
func (p *printer) firstRace(c *Cause) {
	p.line(2, "The first data race in seed %d (add --verbose for the full output):", c.Seed)
	for _, access := range raceAccesses(c.Output) {
		lines := strings.Split(access, "\n")
		if shown := 1 + 2*shownRaceFrames; len(lines) > shown { // a heading, and two lines for each frame
			lines = append(lines[:shown], "  …")
		}
		p.output(3, strings.Join(lines, "\n"))
	}
}

func (p *printer) output(depth int, text string) {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if !p.allOutput && len(lines) > shownLines {
		p.line(depth, "… %s omitted", count(len(lines)-shownLines, "line", "lines"))
		lines = lines[len(lines)-shownLines:]
	}
	for _, line := range lines {
		p.line(depth, "%s", strings.TrimRight("| "+line, " \r"))
	}
}

// waits maps goroutine states from stack traces to plain English descriptions.
var waits = map[string]string{
	"sync.Mutex.Lock":         "waiting for a lock",
	"sync.RWMutex.Lock":       "waiting for a lock",
	"sync.RWMutex.RLock":      "waiting for a read lock",
	"sync.Cond.Wait":          "waiting on a sync.Cond",
	"sync.WaitGroup.Wait":     "waiting for a WaitGroup",
	"chan send":               "waiting to send",
	"chan receive":            "waiting to receive",
	"select":                  "waiting in a select",
	"select (no cases)":       "waiting in an empty select",
	"IO wait":                 "waiting for a socket, a pipe or a child process",
	"chan send (nil chan)":    "waiting to send on a nil channel",
	"chan receive (nil chan)": "waiting to receive from a nil channel",
	"sleep":                   "sleeping",
}

func describeState(state string) string {
	if words, known := waits[state]; known {
		return words
	}
	return "in state " + strconv.Quote(state)
}

func (p *printer) allGoroutines(all []Goroutines) {
	if len(all) == 0 {
		return
	}
	shown := all
	if slices.ContainsFunc(all, func(g Goroutines) bool { return g.Waited == 0 }) {
		p.line(2, "Your goroutines:")
	} else {
		p.line(2, "Your goroutines that had been blocked for a long time when the test failed:")
		if !p.allOutput {
			shown = all[:min(len(all), shownStuck)]
		}
	}
	for _, g := range shown {
		p.goroutines(g)
	}
	if len(shown) < len(all) {
		p.line(3, "… and more at %s; run a single seed to list them all", count(len(all)-len(shown), "other location", "other locations"))
	}
}

func (p *printer) goroutines(g Goroutines) {
	waited := ""
	if g.Waited > 0 {
		waited = fmt.Sprint(", for ", rounded(g.Waited))
	}
	p.line(3, "%d %s at %s%s", g.Count, describeState(g.State), g.Calls[0], waited)
	for _, call := range g.Calls[1:min(len(g.Calls), shownCalls)] {
		p.line(5, "called from %s", call)
	}
	if g.Started != "" {
		p.line(5, "started at %s", g.Started)
	}
}

func (p *printer) shrunk(s *Shrunk) {
	causes := slices.DeleteFunc(slices.Clone(s.Switches), func(one Switch) bool { return one.Unconfirmed })
	before := count(s.Before, "forced switch", "forced switches")
	switch {
	case s.Left == 0:
		p.line(2, "The test fails even without forced goroutine switches.")
	case len(causes) == 0:
		p.line(2, "The run still fails with %d of its %s. None was confirmed as the cause; they may only change later random numbers.", s.Left, before)
	case len(causes) < s.Left:
		p.line(2, "The run still fails with %d of its %s, of which the following were confirmed as causes:", s.Left, before)
	case s.Before == 1:
		p.line(2, "The failure requires the run's only forced switch:")
	case s.Minimal && s.Left == s.Before:
		p.line(2, "The failure requires all %s:", before)
	case s.Minimal:
		p.line(2, "The failure requires %d of the run's %s:", s.Left, before)
	default:
		p.line(2, "The run still fails with %d of its %s, after %s to remove them:", s.Left, before, count(s.Runs, "attempt", "attempts"))
	}
	for _, one := range causes {
		p.line(3, "%v", one)
	}
	if s.Order != nil {
		p.line(2, "The failure depends on the order of goroutines that were runnable at the same time:")
		p.line(3, "%v", *s.Order)
	}
	if s.Command != "" {
		p.line(2, "To reproduce it without the unnecessary switches:")
		p.line(3, "%s", s.Command)
	}
}

// String describes the switch in plain English.
func (s Switch) String() string {
	if s.Overtaker != "" {
		where := "although it was ready to resume from " + s.Place
		if s.Side == "before" {
			where = "before it had started"
		}
		return fmt.Sprintf("at %v, the goroutine started at %s was passed over in favour of the goroutine started at %s, %s", rounded(s.At), s.Goroutine, s.Overtaker, where)
	}
	text := fmt.Sprintf("at %v, the goroutine started at %s was preempted %s %s", rounded(s.At), s.Goroutine, s.Side, s.Place)
	if s.Pause > 0 {
		text += fmt.Sprintf(", for %v", s.Pause.Round(time.Microsecond))
	}
	return text
}

func rounded(d time.Duration) time.Duration {
	if d >= time.Second {
		return d.Round(time.Millisecond)
	}
	return d.Round(time.Microsecond)
}
