package lab

import (
	"bytes"
	"fmt"
	"strings"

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
