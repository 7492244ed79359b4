package orders

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"quorumlab/internal/grading"
	"quorumlab/internal/grading/ending"
	"quorumlab/internal/grading/stack"
)

// process is a program that runs one of the student's functions as a coroutine: the function and
// the simulator alternate, and never run concurrently.
//
// The function runs in a synctest bubble, so time.Sleep takes no real time and time.Now returns the
// simulated time. The channels are created outside the bubble, which prevents the bubble's clock
// from advancing while the function waits for the simulator.
type process struct {
	t       *testing.T
	main    func(client)
	started bool

	calls   chan call
	answers chan timedAnswer
	killed  chan struct{}
	ended   chan struct{}

	// These fields are accessed only from inside the bubble.
	entry   uintptr   // entry point of the goroutine that runs main
	zero    time.Time // bubble time that corresponds to the start of the run
	resumed time.Time // time at which main received its latest response
}

type timedAnswer struct {
	answer
	at time.Duration
}

func newProcess(t *testing.T, main func(client)) *process {
	return &process{
		t:       t,
		main:    main,
		calls:   make(chan call),
		answers: make(chan timedAnswer, 1),
		killed:  make(chan struct{}),
		ended:   make(chan struct{}),
	}
}

func (p *process) resume(a answer, now time.Duration) call {
	grading.Calling()
	if !p.started {
		p.started = true
		go p.runBubble()
	}
	p.answers <- timedAnswer{a, now}
	return <-p.calls
}

func (p *process) kill() {
	close(p.killed)
	if p.started {
		<-p.ended
	}
}

func (p *process) isKilled() bool {
	select {
	case <-p.killed:
		return true
	default:
		return false
	}
}

func (p *process) runBubble() {
	defer close(p.ended)
	defer func() {
		if recover() != nil { // synctest panics if all goroutines are deadlocked
			p.post(call{operation: misuse, reason: "is deadlocked"})
		}
	}()
	synctest.Test(p.t, func(*testing.T) {
		// Run the student's function in a separate goroutine. We simulate a crash with
		// runtime.Goexit, which package testing does not allow in the test's own goroutine.
		done := make(chan struct{})
		go func() {
			defer close(done)
			p.runMain()
		}()
		<-done
	})
}

// newYear is the midnight that the student's code sees on its clock half a second into each run.
// Crossing midnight exposes idempotency keys that include the hour or the date.
var newYear = time.Date(2001, time.January, 1, 0, 0, 0, 0, time.Local)

func (p *process) runMain() {
	defer func() {
		reason := "returns from its main function"
		if value := recover(); value != nil {
			reason = fmt.Sprintf("panics%s: %.200s", stack.InCode(debug.Stack()), fmt.Sprint(value))
		} else if !p.isKilled() && ending.InGoexit() {
			reason = "calls runtime.Goexit" + stack.InCode(debug.Stack())
		}
		p.post(call{operation: exit, reason: reason, slept: time.Since(p.resumed)})
	}()
	p.entry = goroutineEntry()
	p.zero = newYear.Add(-time.Second / 2)
	p.await()
	p.main(client{p})
}

// do sends a call to the simulator and blocks until the response arrives.
func (p *process) do(c call) answer {
	if entry := goroutineEntry(); entry != p.entry && entry != 0 {
		p.post(call{operation: misuse, reason: fmt.Sprintf("calls %s from a separate goroutine%s", c.operation, stack.InCode(debug.Stack()))})
		runtime.Goexit()
	}
	c.slept = time.Since(p.resumed)
	p.post(c)
	return p.await()
}

// post sends a call to the simulator, unless the process has been killed.
func (p *process) post(c call) {
	select {
	case p.calls <- c:
	case <-p.killed:
	}
}

// await waits for a response and advances the bubble's clock to the time of that response. If the
// process is killed, await calls runtime.Goexit instead of panicking, because the student's code
// could recover from a panic.
func (p *process) await() answer {
	select {
	case a := <-p.answers:
		time.Sleep(time.Until(p.zero.Add(a.at)))
		p.resumed = time.Now()
		return a.answer
	case <-p.killed:
		runtime.Goexit()
		return answer{}
	}
}

// goroutineEntry returns the program counter in the calling goroutine's outermost function, or zero
// if the stack is too deep. This distinguishes main from any goroutines that it starts, and is much
// faster than runtime.Stack.
func goroutineEntry() uintptr {
	var calls [32]uintptr
	depth := runtime.Callers(1, calls[:])
	if depth == len(calls) {
		return 0
	}
	return calls[depth-2] // the last frame is runtime.goexit
}
