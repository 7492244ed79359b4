package watchdog

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// Ending says how a function ended. If it neither returned nor panicked, it ended its goroutine, as
// t.FailNow and runtime.Goexit do.
type Ending struct {
	Returned bool
	Panic    any
	Stack    []byte // unless it returned
}

// Observe calls run, and then ended, however run has ended. It recovers a panic. Nothing can stop a
// goroutine from ending, so in that case Observe doesn't return.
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

// Recovered returns the ending that a deferred function has found with recover.
func Recovered(value any) Ending {
	if repeated, ok := value.(repeatedPanic); ok {
		return Ending(repeated)
	}
	return Ending{Panic: value, Stack: debug.Stack()}
}

// Catch runs a function in its own goroutine, and waits for its end.
func Catch(run func()) Ending {
	ended := make(chan Ending, 1)
	go Observe(run, func(e Ending) { ended <- e })
	return <-ended
}

// Repeat makes the calling goroutine panic or end, if the function did so.
func (e Ending) Repeat() {
	switch {
	case e.Panic != nil:
		panic(repeatedPanic(e))
	case !e.Returned:
		runtime.Goexit()
	}
}

// repeatedPanic keeps the stack of the goroutine in which a panic began.
type repeatedPanic Ending

func (p repeatedPanic) Error() string { return fmt.Sprintf("%v\n\n%s", p.Panic, p.Stack) }
