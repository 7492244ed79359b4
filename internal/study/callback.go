package study

import (
	"errors"
	"fmt"
	"runtime/debug"
)

// CallbackError reports that a user-supplied function panicked, stopped its test, or kept state
// between runs. Seed identifies the run in which this happened.
type CallbackError struct {
	Seed uint64
	text string
}

func (e *CallbackError) Error() string { return e.text }

// callUser calls a user-supplied function, and returns an error if the function panics or exits its
// goroutine. The call runs in a separate goroutine, because the runtime.Goexit in t.FailNow cannot
// be recovered.
func callUser(name string, call func()) error {
	ended := make(chan error)
	go func() {
		err := errors.New(name + " stopped the test")
		defer func() {
			if value := recover(); value != nil {
				err = fmt.Errorf("%s panicked: %v\n%s", name, value, debug.Stack())
			}
			ended <- err
		}()
		call()
		err = nil
	}()
	return <-ended
}
