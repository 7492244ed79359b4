package lab

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"

	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/guard"
	"quorumlab/lab/internal/peek"
)

// serverDump shows the servers' logs and states if a script fails. Whichever report comes first
// includes them, and the script prints the rest when the test ends.
type serverDump struct {
	isTaken      bool
	logs, states string // each has a heading line; logs is empty if the servers do not report them

	hasShownLogs, hasShownStates bool
}

// failingTest is implemented by a T that reports failures other than those of the script itself.
type failingTest interface {
	Failed() bool
	Output() io.Writer
}

// failureOutput returns the test's output if the test has failed, and otherwise nil.
func (s *Script) failureOutput() io.Writer {
	if t, ok := s.t.(failingTest); ok && (t.Failed() || isPanicking()) {
		return t.Output()
	}
	return nil
}

// isPanicking reports whether the caller is running because of a panic. Package testing calls a test's
// cleanup functions before it marks the test as failed, and they cannot observe the panic with recover.
func isPanicking() bool {
	var callers [64]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for {
		frame, more := frames.Next()
		if frame.Function == "runtime.gopanic" {
			return true
		}
		if !more {
			return false
		}
	}
}

// takeDump records the servers' current logs and states, unless it has already done so.
func (s *Script) takeDump() {
	if s.dump.isTaken || s.hangs {
		return
	}
	s.dump.isTaken = true
	if !s.dump.hasShownLogs {
		wait := failedWait{topic: narrator.Stall, since: s.Now()}
		// The table requires a replay, and a panic in the user's code must not hide the actual failure.
		_ = guard.CallUser("a server", func() error {
			s.dump.logs = s.storyOfWait(reporterOf(s.resultSoFar()), wait).Logs
			return nil
		})
	}
	var lines []string
	for _, id := range s.servers {
		state := "(its description panicked)"
		_ = guard.CallUser("a server", func() error {
			state = s.shownState(id)
			return nil
		})
		lines = append(lines, s.plan.protocol.hosts().Of(id)+": "+names.Truncate(state, peek.StateRunes))
	}
	s.dump.states = fmt.Sprintf("States at %.3f s:\n%s", s.Now().Seconds(), indent(strings.Join(lines, "\n")))
}

// addDump adds the logs and states to the report of a violation, unless they have been shown. A table
// that is already in the report takes precedence, because it shows the entries in question.
func (s *Script) addDump(a *account) {
	s.takeDump()
	switch {
	case s.dump.hasShownLogs:
		a.story.Logs = ""
	case a.story.Logs == "":
		a.story.Logs = s.dump.logs
	}
	if !s.dump.hasShownStates {
		a.facts = slices.Insert(a.facts, 0, s.dump.states)
	}
	s.dump.hasShownLogs, s.dump.hasShownStates = true, true
}

// printDump prints the logs and states if the test has failed, unless they have been shown.
func (s *Script) printDump() {
	output := s.failureOutput()
	if output == nil || s.hangs {
		return
	}
	s.takeDump()
	if heading, table, found := strings.Cut(s.dump.logs, "\n"); found && !s.dump.hasShownLogs {
		fmt.Fprintf(output, "\n%s\n%s\n", heading, visible(indent(table)))
	}
	if !s.dump.hasShownStates {
		fmt.Fprintf(output, "\n%s\n", visible(s.dump.states))
	}
}
