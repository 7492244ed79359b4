// Package ending determines how and where a student's code terminated the process.
//
// After a panic or a fatal error, the Go runtime writes the cause and a stack trace to standard
// error. This package arranges for log.Fatal, runtime.Goexit and os.Exit to write a similar trace,
// and parses both kinds.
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

// callPrefix marks the first line of a trace written by this package rather than by the runtime.
const callPrefix = "ending call: "

// writeTrace writes the name of the call and the current stack to standard error. It uses the print
// built-in because os.Stderr may have been redirected.
func writeTrace(call string) { print("\n" + callPrefix + call + "\n" + string(debug.Stack())) }

// Guard calls f. If f calls runtime.Goexit, Guard writes a stack trace and exits the process.
// Otherwise the worker goroutine would disappear silently, and its runs would appear to have
// passed.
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

// InGoexit reports whether the calling deferred function is running because of runtime.Goexit.
func InGoexit() bool {
	return findCaller(func(function string) bool { return function == "runtime.Goexit" }) != ""
}

// findCaller returns the name of the first function in the eight innermost stack frames for which
// matches returns true, or "" if there is no such function.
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

// LogWriter is an output destination for package log. If a write comes from log.Fatal or one of its
// variants, LogWriter first writes a stack trace to standard error.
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

// Trace is the text that a process prints when it terminates abnormally: the cause on the first
// line, followed by goroutine stacks.
type Trace string

const maxTraceBytes = 1 << 20

// ReadTrace reads a program's output and returns the last trace in it, or "" if there is no trace.
// Any output that precedes the first trace is copied to before.
func ReadTrace(output io.Reader, before io.Writer) Trace {
	var trace []byte
	for lines := bufio.NewReader(output); ; {
		line, err := lines.ReadSlice('\n')
		switch {
		case traceStart.Match(line):
			trace = slices.Clone(line)
		case trace == nil:
			before.Write(line) // ignore errors: we must keep draining the program's output
		case len(trace) < maxTraceBytes:
			trace = append(trace, line...)
		}
		if err != nil && err != bufio.ErrBufferFull {
			return Trace(trace)
		}
	}
}

// lines returns the source positions in the student's code, taken from the first goroutine whose
// stack includes that code.
func (t Trace) lines() []string {
	for goroutine := range strings.SplitSeq(string(t), "\ngoroutine ") {
		if lines := stack.Lines(goroutine); len(lines) > 0 {
			return slices.Compact(lines)
		}
	}
	return nil
}

// HasLine reports whether the trace includes a stack frame in the student's code.
func (t Trace) HasLine() bool { return len(t.lines()) > 0 }

const maxCallers = 4

// Explain returns a message that tells the student why and where the process terminated.
func (t Trace) Explain() string {
	cause, _, _ := strings.Cut(string(t), "\n")
	cause, called := strings.CutPrefix(cause, callPrefix)
	lines := t.lines()
	if len(lines) == 0 {
		return fmt.Sprintf("the process terminated, but the grader could not determine where: %.300s", cause)
	}
	text := fmt.Sprintf("your code terminated the process (in %s): %.300s", lines[0], cause)
	if callers := lines[1:]; len(callers) > 0 {
		text += "\nCalled from " + strings.Join(callers[:min(len(callers), maxCallers)], ", ") + "."
	}
	if called {
		text += "\nThe grader runs in the same process as your code. Handle the error instead, or use panic or log.Panic, from which the grader can recover."
	}
	return text
}
