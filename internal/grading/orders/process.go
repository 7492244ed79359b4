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

// process is a program that runs a student's function. The function and the simulator take turns, so
// only one of them runs at a time.
//
// The function runs in a bubble of package synctest, so time.Sleep takes no real time and time.Now
// shows the time of the run. The channels are made outside the bubble. That keeps its clock still
// while the function waits for the simulator.
type process struct {
	t       *testing.T
	main    func(client)
	started bool

	calls   chan call
	answers chan timedAnswer
	killed  chan struct{}
	ended   chan struct{}

	// Only the bubble uses these.
	entry   uintptr   // of the goroutine in which main runs
	zero    time.Time // when the run began
	resumed time.Time // when main got its last answer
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
		if recover() != nil { // synctest has found that all goroutines are blocked
			p.post(call{operation: misuse, reason: "waits for something that can never happen"})
		}
	}()
	synctest.Test(p.t, func(*testing.T) {
		// A crash ends the goroutine of main, which package testing doesn't allow for this one.
		done := make(chan struct{})
		go func() {
			defer close(done)
			p.runMain()
		}()
		<-done
	})
}

// Each run begins just before newYear, so a key with the hour or the date soon changes.
var newYear = time.Date(2001, time.January, 1, 0, 0, 0, 0, time.Local)

func (p *process) runMain() {
	defer func() {
		reason := "returns from its function"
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

// do makes a call, and waits for its answer.
func (p *process) do(c call) answer {
	if entry := goroutineEntry(); entry != p.entry && entry != 0 {
		p.post(call{operation: misuse, reason: fmt.Sprintf("calls %s in a goroutine of its own%s", c.operation, stack.InCode(debug.Stack()))})
		runtime.Goexit()
	}
	c.slept = time.Since(p.resumed)
	p.post(c)
	return p.await()
}

// post hands a call to the simulator, unless the process is killed.
func (p *process) post(c call) {
	select {
	case p.calls <- c:
	case <-p.killed:
	}
}

// await waits for an answer, and moves the clock to its time. If the process is killed, it ends the
// goroutine, because the student's code could recover from a panic.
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

// goroutineEntry returns the outermost call of the calling goroutine, or zero if its stack is too
// deep to look. That tells main from the goroutines that it starts, and is much faster than
// runtime.Stack.
func goroutineEntry() uintptr {
	var calls [32]uintptr
	depth := runtime.Callers(1, calls[:])
	if depth == len(calls) {
		return 0
	}
	return calls[depth-2] // the last one is runtime.goexit
}
