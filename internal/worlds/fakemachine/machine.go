// Package fakemachine is a machine on which nothing happens by itself: its user decides when a timer
// fires and when a sync ends. Packages trace and explore add the network.
package fakemachine

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"quorumlab/internal/worlds/describe"
	"quorumlab/internal/worlds/fakedisk"
	"quorumlab/node"
)

// Machine implements node.Env, except for Send and Note.
type Machine struct {
	Handler node.Handler // nil while the machine is down
	Storage fakedisk.Disk
	Clock   *time.Duration // may be shared with other machines
	Source  *rand.PCG
	Timers  []Timer // pending, in the order in which they were set
	Exited  error   // set by the handler's first call of Exit

	id     node.ID
	random *rand.Rand
}

// Timer is a pending timer.
type Timer struct {
	ID       node.Timer
	Deadline time.Duration
	NoDelay  bool // it was due when it was set
}

// New returns a machine that is down and has an empty disk.
func New(id node.ID, clock *time.Duration, source *rand.PCG) Machine {
	return Machine{Clock: clock, Source: source, id: id, random: rand.New(source)}
}

// ID implements node.Env.
func (m *Machine) ID() node.ID { return m.id }

// Now implements node.Env.
func (m *Machine) Now() time.Duration { return *m.Clock }

// Rand implements node.Env.
func (m *Machine) Rand() *rand.Rand { return m.random }

// Disk implements node.Env.
func (m *Machine) Disk() node.Disk { return &m.Storage }

// Exit implements node.Env.
func (m *Machine) Exit(reason error) {
	if m.Exited == nil {
		m.Exited = fmt.Errorf("exited: %w", reason)
	}
}

// SetTimer implements node.Env.
func (m *Machine) SetTimer(t node.Timer, after time.Duration) {
	m.StopTimer(t)
	m.Timers = append(m.Timers, Timer{t, m.Now() + max(after, 0), after <= 0})
}

// StopTimer implements node.Env.
func (m *Machine) StopTimer(t node.Timer) {
	m.Timers = slices.DeleteFunc(m.Timers, func(pending Timer) bool { return pending.ID == t })
}

// TimerName returns the name that the handler gives a timer, or its number.
func (m *Machine) TimerName(t node.Timer) string { return describe.Timer(m.Handler, t) }

// Pending returns a timer that is set.
func (m *Machine) Pending(t node.Timer) Timer {
	return m.Timers[slices.IndexFunc(m.Timers, func(pending Timer) bool { return pending.ID == t })]
}

// Fire advances the clock to the deadline of a pending timer, and calls the handler.
func (m *Machine) Fire(t node.Timer) {
	*m.Clock = max(*m.Clock, m.Pending(t).Deadline)
	m.StopTimer(t)
	m.Handler.Timeout(t)
}

// EndSync ends the oldest sync under way, and calls the handler.
func (m *Machine) EndSync() { m.Handler.Synced(m.Storage.EndSync(nil), nil) }

// Kill ends the process. The disk keeps everything that was written.
func (m *Machine) Kill() {
	m.Storage.Kill()
	m.Handler, m.Timers = nil, nil
}

// Crash ends the process. The disk keeps only what was synced.
func (m *Machine) Crash() {
	m.Storage.Crash()
	m.Kill()
}

// Recover calls a function and returns its panic as an error. Handlers report a violation with a panic.
func Recover(call func()) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case runtime.Error:
			err = panicked{p, debug.Stack()}
		case error:
			err = p
		default:
			err = panicked{fmt.Errorf("panic: %v", p), debug.Stack()}
		}
	}()
	call()
	return nil
}

// panicked is a panic that is no report of a violation, so its place in the source matters.
type panicked struct {
	error
	stack []byte
}

func (p panicked) Unwrap() error { return p.error }

// HandlerStack returns the stack trace of the panic.
func (p panicked) HandlerStack() []byte { return p.stack }
