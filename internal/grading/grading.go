// Package grading grades an exercise in parts and prints a table with points.
//
// An exercise is a package with gaps, and a test that calls [Test] with a list of [Part].
// The folders beside this file have the parts of each exercise. A part earns all its
// points or none, or half of them if it has simple cases and passes those. The report says what is
// wrong. A part is tried only after the parts that it needs, because code that does nothing breaks
// no rule.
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

	"quorumlab/internal/grading/supervisor"
	"quorumlab/internal/text/table"
)

// Part is one part of an exercise.
type Part struct {
	Name   string
	Points int
	Asks   string   // what is asked, in one sentence
	Needs  []string // parts that must be done first
	// Try returns what is wrong, or nil. The text may have several lines. With a
	// [Counterexample], the report also names its page.
	Try func() error
	// Unlimited parts stop code that doesn't end by themselves, or run it in another program.
	Unlimited bool
	// Simple, unless it is nil, tries only simple cases. They earn half of the points if Try fails,
	// or if a part that this one needs has earned only half of its own.
	Simple func() error
	// Warn, unless it is nil, is called after Try. It describes something that costs no points but
	// may be a mistake, or returns an empty text.
	Warn func() string
}

// Counterexample is an error with a page that shows it.
type Counterexample struct {
	Text string
	Page string // path of the page; empty if there is none
	// Summary stands for the text in the table of a class. If it is empty, the first sentence does.
	Summary string
}

func (c *Counterexample) Error() string { return c.Text }

// Mark is the result of one part.
type Mark struct {
	Part    Part
	Wrong   string // empty if the part is done
	Page    string // that shows what is wrong, or empty
	Half    bool   // the part is not done, but its simple cases work
	Warning string // see Part.Warn

	summary  string // see Counterexample.Summary
	notTried bool
}

// Points returns the points earned: all, half or none.
func (m Mark) Points() int {
	switch {
	case m.Wrong == "":
		return m.Part.Points
	case m.Half:
		return m.Part.Points / 2
	}
	return 0
}

// Report is the result of an exercise.
type Report []Mark

// Grade tries all parts in order. A part that panics earns no points.
func Grade(parts []Part) Report { return grade(parts, nil, func(Mark) {}) }

// grade also calls a function with each result.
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

// grader tries the parts of one exercise.
type grader struct {
	journal *supervisor.Journal // or nil
	marks   map[string]Mark     // so far, by the name of the part
	stopped bool                // a part was abandoned, and may still be running
}

func (g *grader) mark(p Part) Mark {
	m := Mark{Part: p}
	if g.stopped {
		m.Wrong = "not tried, because an earlier part was stopped"
		m.notTried = true
		return m
	}
	for _, need := range p.Needs {
		switch before, graded := g.marks[need]; {
		case graded && before.Wrong == "":
		case before.Half && p.Simple != nil:
			m.Wrong = fmt.Sprintf("only the simple cases are tried before %s is done", need)
		default:
			m.Wrong = fmt.Sprintf("not tried before %s is done", need)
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
		if !tried {
			m.recordFailure(o)
		}
	}
	return m
}

// try calls one of the functions of a part.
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

// recordFailure records what is wrong, if anything is.
func (m *Mark) recordFailure(o supervisor.Outcome) {
	if o.Text == "" {
		return
	}
	m.Wrong = o.Text
	m.Page = o.Page
	m.summary = o.Summary
}

// Points returns the points earned, and the maximum.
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

// String returns the table, followed by what is wrong with each part.
func (r Report) String() string {
	var b strings.Builder
	earned, total := r.Points()
	fmt.Fprintf(&b, "%d of %d points\n\n", earned, total)
	rows := table.New("PART", "POINTS", "WHAT IS ASKED")
	for _, m := range r {
		rows.Add(m.Part.Name, fmt.Sprintf("%d of %d", m.Points(), m.Part.Points), m.Part.Asks)
	}
	b.WriteString(rows.String())
	for _, m := range r {
		if m.Wrong != "" {
			fmt.Fprintf(&b, "\n%s: %s\n", m.Part.Name, indented(m.Wrong))
		}
		if m.Page != "" {
			fmt.Fprintf(&b, "  To see it, open %s\n", m.Page)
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

// indented indents all lines but the first.
func indented(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for i := 1; i < len(lines); i++ {
		lines[i] = strings.TrimRight("  "+lines[i], " ")
	}
	return strings.Join(lines, "\n")
}

// Result is a line of the file that quorumlab grade reads. The last line has only Done.
type Result struct {
	Done    bool   `json:"done,omitempty"`
	Part    string `json:"part,omitempty"`
	Points  int    `json:"points,omitempty"`
	Of      int    `json:"of,omitempty"`
	Wrong   string `json:"wrong,omitempty"`
	Page    string `json:"page,omitempty"`
	Warning string `json:"warning,omitempty"`

	Summary  string `json:"summary,omitempty"` // see Counterexample.Summary
	NotTried bool   `json:"notTried,omitempty"`
}

// Test grades an exercise if go test was called with -grade. It logs the result, and
// fails unless all points were earned. Code that ends the program fails only the part in which it does so.
func Test(t *testing.T, parts []Part) {
	t.Helper()
	if !gradeEnabled {
		t.Skip("add -grade to grade what you have written")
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

// showOnTerminal writes to the student's terminal, if there is one. Without -v, go test hides all that
// a passing test prints.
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
