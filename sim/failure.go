package sim

import (
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"quorumlab/node"
)

// Failure describes why a run ended early: an invariant was violated, a handler panicked, or a fault
// was impossible.
type Failure struct {
	At      time.Duration // virtual time
	Machine node.ID       // machine on which the failure was detected; zero for an impossible fault
	Err     error         // a *node.Violation if a named invariant was violated
	Stack   []byte        // stack trace, if the failure was a panic
}

func (f *Failure) Error() string {
	if errors.Is(f.Err, errImpossible) {
		return fmt.Sprintf("%v (at %v)", f.Err, f.At)
	}
	return fmt.Sprintf("%v (at %v on %s)", f.Err, f.At, Name(f.Machine))
}

func (f *Failure) Unwrap() error { return f.Err }

// Invariant returns the name of the violated invariant. If f.Err is not a [node.Violation], it returns
// "panic" or "impossible fault".
func (f *Failure) Invariant() string {
	if v, ok := errors.AsType[*node.Violation](f.Err); ok {
		return v.Invariant
	}
	if errors.Is(f.Err, errImpossible) {
		return "impossible fault"
	}
	return "panic"
}

func (w *World) fail(m *machine, err error, stack []byte) {
	if w.failure == nil {
		w.failure = &Failure{At: w.Now(), Machine: m.id, Err: err, Stack: stack}
	}
}

// Panicked returns the first panic that terminated a process without ending the run, or nil if
// there was none. See [Config.PanicsExit].
func (w *World) Panicked() *Failure { return w.panicked }

// catch converts a panic in a handler, or in the Watch function, into a failure. It must be
// deferred by any code that calls handlers. Panics in the script or in the simulator itself are
// propagated.
func (w *World) catch() {
	reason := recover()
	if reason == nil {
		return
	}
	m := w.calling
	if m == nil {
		panic(reason)
	}
	checking := w.watching // a panic in an invariant check is not attributed to the process
	w.calling, w.watching = nil, false
	err, ok := reason.(error)
	if !ok {
		err = fmt.Errorf("panic: %v", reason)
	}
	if w.config.PanicsExit && m.id < firstClient && !checking {
		w.survived = true
		if w.panicked == nil {
			w.panicked = &Failure{At: w.Now(), Machine: m.id, Err: err, Stack: debug.Stack()}
		}
		clear(m.outbox) // discard the messages that have not been sent yet
		m.outbox = m.outbox[:0]
		m.Exit(err)
		w.finishExit(m)
		return
	}
	w.fail(m, err, debug.Stack())
}
