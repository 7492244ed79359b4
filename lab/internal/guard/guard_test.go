package guard

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

// If one of multiple concurrent runs hangs, the error must include that run's stack trace.
func TestGuardOfParallelRuns(t *testing.T) {
	testflags.OnlySlow(t)
	never := make(chan int)
	defer close(never)
	err := Run(Limits{Call: 200 * time.Millisecond, Memory: 1 << 60}, func(g *Guard) {
		var wait sync.WaitGroup
		for _, handler := range []func(){func() {}, func() { <-never }, func() {}} {
			wait.Go(func() { callHandler(g, handler) })
		}
		wait.Wait()
	})
	require.ErrorContains(t, err, "a handler call took more than 200ms of real time: chan receive\nquorumlab/lab/internal/guard.TestGuardOfParallelRuns")
}

// If the memory limit is exceeded while a handler is blocked, the guard must end the process with a
// panic that states the reason.
func TestGuardPanicsIfBlockedHandlerExceedsMemory(t *testing.T) {
	testflags.OnlySlow(t)
	defer func() {
		v, ok := recover().(*node.Violation)
		require.True(t, ok)
		assert.Equal(t, MemoryIsBounded, v.Invariant)
		assert.Contains(t, v.Detail, "a handler call has not returned: select (no cases)")
	}()
	_ = Run(Limits{Call: time.Hour, Memory: 1}, func(g *Guard) { callHandler(g, func() { select {} }) })
}

// callHandler calls a handler under the guard, as a simulation run does.
func callHandler(g *Guard, handler func()) {
	leave := g.Enter()
	defer leave()
	handler()
	_ = g.Called() // Run reports the error
}
