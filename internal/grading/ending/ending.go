// Package ending finds out how and where a student's code has ended the program.
//
// After a panic or a fatal error, the runtime writes a trace to standard error: the cause, and then the stack.
// This package makes log.Fatal, runtime.Goexit and os.Exit write such a trace too, and reads all of them.
package ending

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"quorumlab/internal/grading/stack"
)

// callPrefix begins the traces of this package.
const callPrefix = "ending call: "

// writeTrace uses print, because os.Stderr may have been replaced.
func writeTrace(call string) { print("\n" + callPrefix + call + "\n" + string(debug.Stack())) }

// Guard calls a function. If that ends its goroutine, Guard ends the program with a trace. Otherwise
// a worker would vanish, and its runs would seem to have passed.
func Guard(f func()) {
	returned := false
	defer func() {
		if !returned && InGoexit() {
			writeTrace("runtime.Goexit")
			os.Exit(1)
		}
	}()
	f()
	returned = true
}

// InGoexit reports whether a deferred function is called by runtime.Goexit.
func InGoexit() bool {
	return findCaller(func(function string) bool { return function == "runtime.Goexit" }) != ""
}

// findCaller returns a matching function among the nearest callers, or an empty text.
func findCaller(matches func(function string) bool) string {
	var calls [8]uintptr
	frames := runtime.CallersFrames(calls[:runtime.Callers(2, calls[:])])
	for {
		frame, more := frames.Next()
		if matches(frame.Function) {
			return frame.Function
		}
		if !more {
			return ""
		}
	}
}

// LogWriter is an output for package log. It writes a trace when log.Fatal calls it.
type LogWriter struct{ io.Writer }

// Write implements io.Writer.
func (w LogWriter) Write(line []byte) (int, error) {
	if call := findCaller(func(function string) bool { return strings.HasPrefix(function, "log.Fatal") }); call != "" {
		writeTrace(fmt.Sprintf("%s: %s", call, logTime.ReplaceAll(line, nil)))
	}
	return w.Writer.Write(line)
}

var (
	logTime    = regexp.MustCompile(`^\d+/\d+/\d+ [\d:.]+ `)
	traceStart = regexp.MustCompile(`^(` + callPrefix + `|panic: |fatal error: |SIG[A-Z]+: )`)
)

// Trace is the cause of an ending, followed by stacks.
type Trace string

const maxTraceBytes = 1 << 20 // bytes

// ReadTrace returns the last trace in the output of a program, if there is any. It copies what comes before
// the first one to a writer.
func ReadTrace(output io.Reader, before io.Writer) Trace {
	var trace []byte
	for lines := bufio.NewReader(output); ; {
		line, err := lines.ReadSlice('\n')
		switch {
		case traceStart.Match(line):
			trace = slices.Clone(line)
		case trace == nil:
			before.Write(line) // the program has to go on even if this fails
		case len(trace) < maxTraceBytes:
			trace = append(trace, line...)
		}
		if err != nil && err != bufio.ErrBufferFull {
			return Trace(trace)
		}
	}
}

// lines returns the student's lines in the first goroutine that has any.
func (t Trace) lines() []string {
	for goroutine := range strings.SplitSeq(string(t), "\ngoroutine ") {
		if lines := stack.Lines(goroutine); len(lines) > 0 {
			return slices.Compact(lines)
		}
	}
	return nil
}

// HasLine reports whether the trace goes through the student's code.
func (t Trace) HasLine() bool { return len(t.lines()) > 0 }

const maxCallers = 4

// Explain describes the ending to the student.
func (t Trace) Explain() string {
	cause, _, _ := strings.Cut(string(t), "\n")
	cause, called := strings.CutPrefix(cause, callPrefix)
	lines := t.lines()
	if len(lines) == 0 {
		return fmt.Sprintf("the program ends, and the grader can't find the line: %.300s", cause)
	}
	text := fmt.Sprintf("your code ends the program (in %s): %.300s", lines[0], cause)
	if callers := lines[1:]; len(callers) > 0 {
		text += "\nThat line is called from " + strings.Join(callers[:min(len(callers), maxCallers)], ", from ") + "."
	}
	if called {
		text += "\nThe grader runs in the same program. Handle the error, or use panic or log.Panic, which the grader can catch."
	}
	return text
}
