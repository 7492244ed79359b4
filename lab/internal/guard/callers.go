package guard

import (
	"bytes"
	"errors"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// Errors that [Callers.Enter] returns.
var (
	ErrOverlap = errors.New("two calls to the script overlap, because they come from different goroutines; " +
		"call the script from one goroutine at a time, use Start for concurrent requests, " +
		"and replace Eventually or Never with a loop that calls Wait")
	ErrRealTime = errors.New("testify's Never polls the script in real time, while virtual time stands still; " +
		"use a loop that calls Wait and checks the condition")
)

// Callers admits one goroutine at a time to a script, and detects goroutines that would make its
// verdict depend on real time. A goroutine that has been admitted may enter again.
type Callers struct {
	mu       sync.Mutex
	admitted atomic.Value // name of the goroutine that may use the script, or ""
	overlaps atomic.Bool

	last   string // name of the goroutine that entered most recently
	closer string // name of the goroutine that called Close
	err    error
}

// Enter waits until no other goroutine is using the script, and returns a function that the caller
// must call when it has finished. Once the script has been misused, the outermost call of each
// goroutine also returns an error.
func (c *Callers) Enter() (leave func(), err error) {
	name := goroutineName()
	if c.admitted.Load() == name {
		return func() {}, nil
	}
	if !c.mu.TryLock() {
		c.overlaps.Store(true)
		c.mu.Lock()
	}
	err = c.check(name)
	if err != nil && c.closer != "" && c.closer != name {
		// The goroutine has outlived its test, so reporting an error would panic.
		c.mu.Unlock()
		runtime.Goexit()
	}
	c.admitted.Store(name)
	return func() {
		c.admitted.Store("")
		c.mu.Unlock()
	}, err
}

func (c *Callers) check(name string) error {
	isHandover := c.last != "" && c.last != name
	c.last = name
	if c.err == nil && isHandover && bytes.Contains(debug.Stack(), []byte("testify/assert.Never")) {
		c.err = ErrRealTime
	}
	return c.Err()
}

// Err returns the first misuse of the script, or nil. The caller must have entered.
func (c *Callers) Err() error {
	if c.err == nil && c.Overlapped() {
		c.err = ErrOverlap
	}
	return c.err
}

// Overlapped reports whether a goroutine has ever had to wait for another.
func (c *Callers) Overlapped() bool { return c.overlaps.Load() }

// Close records that the test is ending. The caller must have entered.
func (c *Callers) Close() { c.closer = goroutineName() }

// Delegate admits the goroutine of a guard in place of the caller, which must wait for that
// goroutine and then call reclaim. This lets the simulated code inspect the script.
func (c *Callers) Delegate() (to func(*Guard), reclaim func()) {
	caller := c.admitted.Load()
	if caller == nil {
		caller = ""
	}
	return func(g *Guard) { c.admitted.Store(g.runner) }, func() { c.admitted.Store(caller) }
}
