package resultpage

import (
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
)

// processStart separates the results of this process from those of earlier go test commands.
var processStart = time.Now()

// failedTests is the set of test names that have failed in this process.
var failedTests sync.Map

// finish adds the section of a test that has ended to the page, and prints the page's path.
func finish(t testing.TB, s *section) {
	running.Lock()
	delete(running.sections, s.Test)
	running.Unlock()

	recorded := Passed
	for _, p := range s.parts() {
		if p.Verdict.fails() {
			recorded = worse(recorded, p.Verdict)
		}
	}
	s.Verdict = finalVerdict(t, recorded)
	s.StoppedAt = stoppingLine()
	if s.Verdict.fails() && s.dirs() == nil {
		// Deleting this empty directory is the user's way to remove the section.
		s.Calls[0].AddFiles(Files{Dir: testflags.ArtifactDir(t)})
	}
	dirs := s.dirs()
	root, ok := testflags.ArtifactRoot(dirs...)
	if !ok {
		return
	}

	isShown := true
	var err error
	// With -count, a repetition that passes must not hide an earlier repetition that failed.
	if _, failedBefore := failedTests.Load(s.Test); s.Verdict.fails() || !failedBefore {
		isShown, err = publish(root, s, isRerun)
	}
	if s.Verdict.fails() {
		failedTests.Store(s.Test, true)
	}
	switch {
	case err != nil:
		fmt.Printf("%s: cannot update the results page: %v\n", s.Test, err) // visible without -v
	case isShown:
		fmt.Fprintln(t.Output(), "Results:", filepath.Join(root, pageName))
	case dirs != nil:
		fmt.Fprintln(t.Output(), "Files:", dirs[0])
	}
	if advice := s.advice(); advice != "" {
		fmt.Fprintln(t.Output(), advice)
	}
}

// isRerun reports whether this process would run the test of an earlier section, if it still exists.
func isRerun(old *section) bool {
	isPartial := testflags.FailFast() || testing.Short() || testflags.Schedule != ""
	return !isPartial && old.Time.Before(processStart) && testflags.CurrentFilter().SelectsAll(old.Test)
}

// finalVerdict reconciles the recorded verdict with the outcome of t, which also depends on the
// test's own assertions. It must be called from a cleanup function.
func finalVerdict(t testing.TB, recorded Verdict) Verdict {
	switch {
	case isPanicking():
		return Failed
	case t.Failed() && recorded == NoVerdict:
		return NoVerdict
	case t.Failed():
		return Failed
	case t.Skipped():
		return skipped
	case recorded == Expected:
		return Expected
	}
	return Passed
}

// isPanicking reports whether the goroutine is unwinding after a panic. Package testing marks a
// panicking test as failed only after running its cleanup functions, which cannot call recover.
func isPanicking() bool {
	return slices.ContainsFunc(callStack(), func(f runtime.Frame) bool { return f.Function == "runtime.gopanic" })
}

// stoppingLine returns a source excerpt around the line at which a panic or t.FailNow stopped the
// test, or "". Package testing does not expose the failure message, but that line is still on the
// stack while the cleanup functions run.
func stoppingLine() string { return testSite().excerpt() }

func callStack() (stack []runtime.Frame) {
	callers := make([]uintptr, 64)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for {
		frame, more := frames.Next()
		stack = append(stack, frame)
		if !more {
			return stack
		}
	}
}
