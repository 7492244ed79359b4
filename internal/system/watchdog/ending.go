package watchdog

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// Ending describes how a function terminated. If the function neither returned nor panicked, it
// called runtime.Goexit, for example through t.FailNow.
type Ending struct {
	Returned bool
	Panic    any
	Stack    []byte // nil if the function returned
}

// Observe calls run, and then calls ended regardless of how run terminated. It recovers from
// panics. A call to runtime.Goexit cannot be stopped, so in that case Observe calls ended but does
// not return.
func Observe(run func(), ended func(Ending)) {
	var e Ending
	defer func() {
		if !e.Returned {
			e = Recovered(recover())
		}
		ended(e)
	}()
	run()
	e.Returned = true
}

// Recovered converts the result of recover to an Ending. It must be called from the deferred
// function, so that it captures the right stack.
func Recovered(value any) Ending {
	if repeated, ok := value.(repeatedPanic); ok {
		return Ending(repeated)
	}
	return Ending{Panic: value, Stack: debug.Stack()}
}

// Catch calls run in a new goroutine, waits for it to finish, and returns how it terminated.
func Catch(run func()) Ending {
	ended := make(chan Ending, 1)
	go Observe(run, func(e Ending) { ended <- e })
	return <-ended
}

// Repeat reproduces the original function's panic or runtime.Goexit in the calling goroutine. It
// does nothing if the function returned normally.
func (e Ending) Repeat() {
	switch {
	case e.Panic != nil:
		panic(repeatedPanic(e))
	case !e.Returned:
		runtime.Goexit()
	}
}

// repeatedPanic is a panic value that preserves the stack trace of the goroutine that originally
// panicked.
type repeatedPanic Ending

func (p repeatedPanic) Error() string { return fmt.Sprintf("%v\n\n%s", p.Panic, p.Stack) }
