package lab

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"unicode"

	"quorumlab/internal/system/watchdog"
	"quorumlab/node"
)

// callbackError says that a function of the user has panicked or ended its goroutine. It is a mistake in the test,
// not in the service.
type callbackError struct {
	name   string
	ending watchdog.Ending
}

func (e *callbackError) Error() string {
	if e.ending.Panic != nil {
		return fmt.Sprintf("panic in %s: %v%s", e.name, e.ending.Panic, e.callsOf("panic"))
	}
	return fmt.Sprintf("%s ended its goroutine, as t.FailNow, require and runtime.Goexit do%s", e.name, e.callsOf("runtime.Goexit"))
}

// callsOf lists the calls that led to a function of the runtime, each on a new line.
func (e *callbackError) callsOf(function string) string {
	_, calls, _ := bytes.Cut(e.ending.Stack, []byte("\n"+function+"("))
	calls, _, _ = bytes.Cut(calls, []byte("\nquorumlab/internal/system/watchdog."))
	var lines strings.Builder
	for _, frame := range frames(calls) {
		lines.WriteString("\n  " + frame)
	}
	return lines.String()
}

// callUser calls code that runs a function of the user. If that doesn't return, the result is a *callbackError.
func callUser(name string, call func() error) (err error) {
	if ending := watchdog.Catch(func() { err = call() }); !ending.Returned {
		return newCallbackError(name, ending)
	}
	return err
}

// newCallbackError describes how a function ended. It repeats the panic with which a guard ends the process.
func newCallbackError(name string, ending watchdog.Ending) error {
	if v, ok := ending.Panic.(*node.Violation); ok && v.Invariant == memoryIsBounded {
		panic(v)
	}
	return &callbackError{name, ending}
}

// frames are the calls of a stack, the innermost first, up to where the simulator called a handler.
// Each has its file and line. Calls of the Go runtime are omitted.
func frames(stack []byte) (lines []string) {
	here, _ := os.Getwd()
	in := bufio.NewScanner(bytes.NewReader(stack))
	for in.Scan() {
		function := in.Text()
		if !in.Scan() || strings.HasPrefix(function, "quorumlab/sim.(*World)") {
			break
		}
		if at := strings.LastIndexByte(function, '('); at > 0 { // the arguments are only numbers
			function = function[:at]
		}
		if strings.HasPrefix(function, "runtime.") || !strings.Contains(function, ".") {
			continue
		}
		if len(lines) == maxFrames {
			return append(lines, "and more")
		}
		location, _, _ := strings.Cut(strings.TrimSpace(in.Text()), " +0x")
		if near, err := filepath.Rel(here, location); err == nil && filepath.IsLocal(near) {
			location = near
		}
		lines = append(lines, fmt.Sprintf("%s  %s", function, location))
	}
	return lines
}

// visible escapes the control characters of a text, which may come from a user. A terminal
// would obey them.
func visible(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
