// Package grading scores the parts of an exercise and prints the results as a table.
//
// An exercise is a package with code for the student to complete, plus a test that passes a list of
// [Part] values to [Test]. The subpackages raft, paxos and orders define the parts of those
// exercises. A part earns either all its points or none, except that it earns half if it defines
// simple cases and passes only those. The report explains each failure. A part runs only after its
// prerequisites have passed, because code that does nothing would otherwise pass every safety
// check.
package grading

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"testing"

	"quorumlab/internal/grading/skeleton"
	"quorumlab/internal/grading/supervisor"
	"quorumlab/internal/text/table"
)

// Part is one separately scored task in an exercise.
type Part struct {
	Name   string
	Points int
	Asks   string   // one-sentence description of the task
	Needs  []string // names of the parts that must pass first
	// Try tests the student's code and returns nil if it passes. The error message may span
	// multiple lines. If the error is a [Counterexample], the report also gives the path of its
	// page.
	Try func() error
	// Unlimited disables the time and memory limits. Set it for a part that enforces its own limits
	// or runs the student's code in another process.
	Unlimited bool
	// Simple, if non-nil, tests only the simple cases. It runs if Try fails or if a prerequisite
	// has earned only half its points, and earns half of this part's points if it passes.
	Simple func() error
	// Warn, if non-nil, is called after Try. It returns a warning about a possible mistake that
	// costs no points, or "" if there is nothing to report.
	Warn func() string
}

// Counterexample is an error that describes a failing case, optionally with an HTML page that
// illustrates it.
type Counterexample struct {
	Text string
	Page string // path of the HTML page, or "" if there is no page
	// Summary replaces Text in the table that "quorumlab grade" writes. If empty, it defaults to
	// the first sentence of Text.
	Summary string
}

func (c *Counterexample) Error() string { return c.Text }

// Mark is the result of grading one [Part].
type Mark struct {
	Part    Part
	Wrong   string // explanation of the failure, or "" if the part passed
	Page    string // path of the page that illustrates the failure, if any
	Half    bool   // the part failed, but its simple cases passed
	Warning string // result of Part.Warn

	summary  string // copied from Counterexample.Summary
	notTried bool
}

// Points returns the score for the part: full points if it passed, half if only its simple cases
// passed, and zero otherwise.
func (m Mark) Points() int {
	switch {
	case m.Wrong == "":
		return m.Part.Points
	case m.Half:
		return m.Part.Points / 2
	}
	return 0
}

// Report is the result of grading an exercise. It contains one [Mark] for each part.
type Report []Mark

// Grade runs the parts in order in the current process, and returns their results. A part that
// panics earns no points.
func Grade(parts []Part) Report { return grade(parts, nil, func(Mark) {}) }

// grade is like Grade, but records each attempt in journal and calls graded with each result as
// soon as it is available.
func grade(parts []Part, journal *supervisor.Journal, graded func(Mark)) (r Report) {
	g := grader{journal: journal, marks: make(map[string]Mark)}
	for _, p := range parts {
		m := g.mark(p)
		g.marks[p.Name] = m
		r = append(r, m)
		graded(m)
	}
	return r
}

// grader holds the state needed to grade the parts of one exercise in order.
type grader struct {
	journal *supervisor.Journal // nil if there is no supervisor
	marks   map[string]Mark     // results so far, keyed by part name
	stopped bool                // a part exceeded its limits and may still be running
}

func (g *grader) mark(p Part) Mark {
	m := Mark{Part: p}
	if g.stopped {
		m.Wrong = "not tried, because an earlier part exceeded its time or memory limit"
		m.notTried = true
		return m
	}
	for _, need := range p.Needs {
		switch before, graded := g.marks[need]; {
		case graded && before.Wrong == "":
		case before.Half && p.Simple != nil:
			m.Wrong = fmt.Sprintf("only the simple cases are tried until part %q passes", need)
		default:
			m.Wrong = fmt.Sprintf("not tried until part %q passes", need)
			m.notTried = true
			return m
		}
	}
	tried := m.Wrong == ""
	if tried {
		o := g.try(p, p.Try)
		m.recordFailure(o)
		if p.Warn != nil && !g.stopped && !o.Ended {
			m.Warning = g.try(p, func() error { return errors.New(p.Warn()) }).Text
		}
	}
	if m.Wrong != "" && p.Simple != nil && !g.stopped {
		o := g.try(p, p.Simple)
		m.Half = o.Text == ""
		if !tried && !m.Half {
			o.Text = "a simple case also fails (fix the earlier stage first): " + o.Text
			m.recordFailure(o)
		}
	}
	return m
}

// try runs f, one of the test functions of p, under the part's time and memory limits.
func (g *grader) try(p Part, f func() error) supervisor.Outcome {
	p.Try = f
	o := g.journal.Attempt(func() supervisor.Outcome { return outcomeOf(tryWithLimits(p)) })
	g.stopped = o.Abandoned
	return o
}

func outcomeOf(err error, abandoned bool) supervisor.Outcome {
	o := supervisor.Outcome{Abandoned: abandoned}
	if err != nil {
		o.Text = err.Error()
	}
	if shown, ok := errors.AsType[*Counterexample](err); ok {
		o.Page = shown.Page
		o.Summary = shown.Summary
	}
	return o
}

// recordFailure copies the failure details from o to m. It does nothing if the attempt succeeded.
func (m *Mark) recordFailure(o supervisor.Outcome) {
	if o.Text == "" {
		return
	}
	m.Wrong = o.Text
	m.Page = o.Page
	m.summary = o.Summary
}

// Points returns the total score and the maximum possible score.
func (r Report) Points() (earned, total int) {
	for _, m := range r {
		earned += m.Points()
		total += m.Part.Points
	}
	return earned, total
}

func (r Report) Done() bool {
	earned, total := r.Points()
	return earned == total
}

// String formats the scores as a table, followed by the failures and warnings.
func (r Report) String() string {
	var b strings.Builder
	earned, total := r.Points()
	fmt.Fprintf(&b, "%d of %d points\n\n", earned, total)
	rows := table.New("PART", "POINTS", "TASK")
	for _, m := range r {
		rows.Add(m.Part.Name, fmt.Sprintf("%d of %d", m.Points(), m.Part.Points), m.Part.Asks)
	}
	b.WriteString(rows.String())
	for _, m := range r {
		if m.Wrong != "" {
			fmt.Fprintf(&b, "\n%s: %s\n", m.Part.Name, indented(m.Wrong))
		}
		if m.Page != "" {
			fmt.Fprintf(&b, "  For details, open %s\n", m.Page)
		}
	}
	return b.String() + r.warnings()
}

func (r Report) warnings() string {
	var b strings.Builder
	for _, m := range r {
		if m.Warning != "" {
			fmt.Fprintf(&b, "\n%s: warning: %s\n", m.Part.Name, indented(m.Warning))
		}
	}
	return b.String()
}

// indented returns text with every line except the first indented by two spaces.
func indented(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for i := 1; i < len(lines); i++ {
		lines[i] = strings.TrimRight("  "+lines[i], " ")
	}
	return strings.Join(lines, "\n")
}

// Result is one JSON line in the results file that "quorumlab grade" reads. The file contains one
// line for each part, followed by a line in which only Done is set.
type Result struct {
	Done    bool   `json:"done,omitempty"`
	Part    string `json:"part,omitempty"`
	Points  int    `json:"points,omitempty"`
	Of      int    `json:"of,omitempty"`
	Wrong   string `json:"wrong,omitempty"`
	Page    string `json:"page,omitempty"`
	Warning string `json:"warning,omitempty"`

	Summary  string `json:"summary,omitempty"` // copied from Counterexample.Summary
	NotTried bool   `json:"notTried,omitempty"`
}

// Test grades the parts, logs the report, and fails t unless every part earns all its points. With
// the -grade flag, if the student's code terminates the process, only the current part fails, and
// grading continues in a new process.
//
// Without -grade, Test skips t unless the package's code differs from the skeleton, whose checksum
// the -skeleton flag records in the file skeleton.sum. If that file is missing, Test always
// requires -grade.
func Test(t *testing.T, parts []Part) {
	t.Helper()
	if newSkeleton {
		if err := skeleton.Record(exerciseDir); err != nil {
			t.Fatal(err)
		}
	}
	if !isGrading(t) {
		t.Skip("pass -grade to grade your solution")
	}
	var lines io.Writer = io.Discard
	if results != "" {
		file, err := os.Create(results)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		lines = file
	}
	write := func(r Result) {
		if err := json.NewEncoder(lines).Encode(r); err != nil {
			t.Error(err)
		}
	}
	journal.Begin()
	r := grade(parts, journal, func(m Mark) {
		write(Result{
			Part: m.Part.Name, Points: m.Points(), Of: m.Part.Points, NotTried: m.notTried,
			Wrong: m.Wrong, Summary: m.summary, Page: m.Page, Warning: m.Warning,
		})
	})
	write(Result{Done: true})
	if err := journal.Finish(); err != nil {
		t.Error(err)
	}
	if !r.Done() {
		t.Errorf("%v", r)
		return
	}
	t.Log(r)
	if !testing.Verbose() && results == "" {
		showOnTerminal(r.warnings())
	}
}

// showOnTerminal writes text directly to the student's terminal, if there is one. This is necessary
// because go test hides the output of a passing test unless -v is set.
func showOnTerminal(text string) {
	if text == "" {
		return
	}
	name := "/dev/tty"
	if runtime.GOOS == "windows" {
		name = "CONOUT$"
	}
	terminal, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer terminal.Close()
	fmt.Fprint(terminal, text)
}
