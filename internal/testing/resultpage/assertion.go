package resultpage

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// Watcher locates a test's own failed assertion. Package testing does not expose the message, so we
// remember the last call into Quorumlab before t.Failed became true. A nil Watcher does nothing.
type Watcher struct {
	t       testing.TB
	part    *Part
	stopped atomic.Bool
}

// userCall is a call from a test to a script or to a study's results.
type userCall struct {
	part *Part
	site site
	step string
}

// lastCalls is keyed by test name, because a test may alternate between scripts. The lock of running
// guards it.
var lastCalls = make(map[string]userCall)

// assertion describes the last call before a test failed.
type assertion struct {
	Test      string `json:"test"`
	Step      string `json:"step,omitempty"`
	Source    string `json:"source"`              // see site.excerpt
	StoppedAt string `json:"stoppedAt,omitempty"` // see stoppingLine
}

// Watch returns a watcher for the part that currently receives the results of t.
func Watch(t T) *Watcher {
	part := For(t)
	if part == nil {
		return nil
	}
	return &Watcher{t: t.(testing.TB), part: part}
}

// Call records the test's current call. The step describes the call and its result, or is empty.
func (w *Watcher) Call(step string) {
	if w == nil || w.stopped.Load() {
		return
	}
	if w.t.Failed() {
		w.settle("")
		return
	}
	at := testSite()
	running.Lock()
	defer running.Unlock()
	last := lastCalls[w.t.Name()]
	isNew := step != "" || at != last.site || w.part != last.part
	if at.file != "" && isNew {
		lastCalls[w.t.Name()] = userCall{w.part, at, step}
	}
}

// Stop must be called from a cleanup function, before Quorumlab's final checks can fail the test.
func (w *Watcher) Stop() {
	if w != nil {
		w.stopped.Store(true)
		w.settle(stoppingLine())
	}
}

// settle forgets the last call, after adding it to the page if it preceded an unexplained failure.
func (w *Watcher) settle(stoppedAt string) {
	running.Lock()
	defer running.Unlock()
	name := w.t.Name()
	last, found := lastCalls[name]
	delete(lastCalls, name)
	if !found || !w.t.Failed() || last.part.Assertion != nil || last.part.explainsFailure() {
		return
	}
	hasFailed := func(p *Part) bool { return p.Verdict.fails() }
	if s := running.sections[name]; s != nil && slices.ContainsFunc(s.parts(), hasFailed) {
		return
	}
	last.part.Verdict = Failed
	last.part.Assertion = &assertion{name, shorten(last.step), last.site.excerpt(), stoppedAt}
}

// site is a line in a test file.
type site struct {
	file string
	line int
}

// testSite returns the innermost test file line on the stack, or the zero site.
func testSite() site {
	for _, frame := range callStack() {
		if strings.HasSuffix(frame.File, "_test.go") {
			return site{frame.File, frame.Line}
		}
	}
	return site{}
}

// lineMarker precedes the line that an excerpt is about.
const lineMarker = "→"

// excerpt returns the position, followed by numbered source lines if the file is readable.
func (s site) excerpt() string {
	const context = 4
	if s.file == "" {
		return ""
	}
	text := fmt.Sprintf("%s:%d", filepath.Base(s.file), s.line)
	source, err := os.ReadFile(s.file)
	if err != nil {
		return text
	}
	lines := strings.Split(string(source), "\n")
	for n := max(1, s.line-context); n <= min(len(lines), s.line+context); n++ {
		marker := " "
		if n == s.line {
			marker = lineMarker
		}
		text += fmt.Sprintf("\n%s %4d  %s", marker, n, strings.TrimRight(lines[n-1], "\r"))
		endsFunction := n >= s.line && strings.HasPrefix(lines[n-1], "}")
		if endsFunction {
			break
		}
	}
	return shorten(text)
}

// mergeExcerpts moves the source lines of a into b if the two excerpts overlap, which leaves only the
// position in a. It returns other excerpts unchanged.
func mergeExcerpts(a, b string) (string, string) {
	fileA, _, _ := strings.Cut(a, ":")
	fileB, _, _ := strings.Cut(b, ":")
	linesA, linesB := strings.Split(a, "\n"), strings.Split(b, "\n")
	lines := slices.Concat(linesA[1:], linesB[1:])
	byNumber := make(map[int]string)
	for _, line := range lines {
		numbered, isMarked := strings.CutPrefix(line, lineMarker)
		var n int
		if _, err := fmt.Sscan(numbered, &n); err != nil { // the excerpt was shortened
			return a, b
		}
		if isMarked || byNumber[n] == "" {
			byNumber[n] = line
		}
	}
	if fileA != fileB || len(byNumber) == len(lines) {
		return a, b
	}
	merged := []string{linesB[0]}
	for _, n := range slices.Sorted(maps.Keys(byNumber)) {
		merged = append(merged, byNumber[n])
	}
	return linesA[0], strings.Join(merged, "\n")
}
