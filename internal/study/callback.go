package study

import (
	"errors"
	"fmt"
	"runtime/debug"
)

// CallbackError is the error for a user's function that has panicked, or has stopped its test.
type CallbackError struct {
	Seed uint64
	text string
}

func (e *CallbackError) Error() string { return e.text }

// callUser calls a user's function, and returns an error unless it returns. It needs a goroutine, because
// nothing can stop the runtime.Goexit of t.FailNow.
func callUser(name string, call func()) error {
	ended := make(chan error)
	go func() {
		err := errors.New(name + " has stopped the test")
		defer func() {
			if value := recover(); value != nil {
				err = fmt.Errorf("%s has panicked: %v\n%s", name, value, debug.Stack())
			}
			ended <- err
		}()
		call()
		err = nil
	}()
	return <-ended
}
