package trace

import (
	"fmt"
	"strings"
)

// Script is a trace file: commands with comments and results. The zero value is empty.
type Script struct {
	Steps []Step
	After string // comments after the last command
}

// Step is a command of a Script.
type Step struct {
	Before  string // the lines before the command: comments, which begin with #, and blank lines
	Command string // as in the file
	Results string // empty if the file has none
	Line    int    // of the command, from 1
}

// Limits of a file, far above what a person can follow.
const (
	maxBytes = 1 << 20
	maxSteps = 10_000
)

// separator comes between a command and its results.
const separator = "----"

// Parse reads a trace file in the format of github.com/cockroachdb/datadriven. The results
// may be missing. It doesn't check the commands.
func Parse(text string) (Script, error) {
	if len(text) > maxBytes {
		return Script{}, fmt.Errorf("the trace has %d bytes; the most is %d", len(text), maxBytes)
	}
	text = strings.TrimPrefix(text, "\ufeff")
	text = strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
	r := reader{lines: strings.Split(strings.TrimSuffix(text, "\n"), "\n")}
	for i, line := range r.lines {
		r.lines[i] = strings.TrimRight(line, " \t")
	}
	var s Script
	var before strings.Builder
	for r.more() {
		line := r.next()
		switch trimmed := strings.TrimSpace(line); {
		case trimmed == "" || trimmed[0] == '#':
			before.WriteString(line + "\n")
			continue
		case trimmed == separator:
			return Script{}, fmt.Errorf("line %d: %s has no command before it; type one there, or remove the line", r.at, separator)
		}
		if len(s.Steps) == maxSteps {
			return Script{}, fmt.Errorf("line %d: the trace has more than %d commands", r.at, maxSteps)
		}
		step := Step{Before: before.String(), Command: line, Line: r.at}
		before.Reset()
		for strings.HasSuffix(line, `\`) && r.more() { // continues on the next line
			line = r.next()
			step.Command += "\n" + line
		}
		switch {
		case r.more() && r.peek() == separator:
			r.next()
			step.Results = r.results()
		case r.more() && r.peek() == "":
			r.next() // the blank line that follows results
		}
		s.Steps = append(s.Steps, step)
	}
	s.After = before.String()
	return s, nil
}

// Text returns the command on one line.
func (s Step) Text() string {
	return strings.TrimSpace(strings.ReplaceAll(s.Command, "\\\n", " "))
}

// String returns the file. It can be put into a folder with traces, whose test it passes.
func (s Script) String() string {
	var b strings.Builder
	for _, step := range s.Steps {
		b.WriteString(step.Before)
		b.WriteString(step.Command + "\n" + separator + "\n" + step.Results + "\n")
	}
	b.WriteString(s.After)
	text := b.String()
	if strings.HasSuffix(text, "\n\n") {
		text = text[:len(text)-1]
	}
	return text
}

// reader reads lines.
type reader struct {
	lines []string
	at    int // lines read
}

func (r *reader) more() bool   { return r.at < len(r.lines) }
func (r *reader) peek() string { return r.lines[r.at] }
func (r *reader) next() string { r.at++; return r.lines[r.at-1] }

// results reads up to a blank line, or, after a second separator, up to two of them.
func (r *reader) results() string {
	var b strings.Builder
	if r.more() && r.peek() == separator {
		r.next()
		for r.more() {
			line := r.next()
			if line == separator && r.more() && r.peek() == separator {
				r.next()
				break
			}
			b.WriteString(line + "\n")
		}
		if r.more() && r.peek() == "" {
			r.next()
		}
		return b.String()
	}
	for r.more() {
		line := r.next()
		if strings.TrimSpace(line) == "" {
			break
		}
		b.WriteString(line + "\n")
	}
	return b.String()
}

// Run executes the commands and records their results, unless the saved ones match. The error names the line.
func (s *Script) Run(w *World) error {
	for i := range s.Steps {
		step := &s.Steps[i]
		results, err := w.Do(step.Text())
		if err != nil {
			return fmt.Errorf("line %d: %w", step.Line, err)
		}
		if !w.Matches(step.Results) {
			step.Results = results
		}
	}
	return nil
}
