package stack

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/system/watchdog"
	"quorumlab/internal/testing/testflags"
)

// scene runs goroutines that stay in the student's code until the test ends.
type scene struct {
	arrived chan bool
	release chan bool
	stop    atomic.Bool
}

// waitInGrader is like a call to the queue in the orders exercise.
func (s *scene) waitInGrader() {
	s.arrived <- true
	<-s.release
}

func TestStuckBlamesOnlyTheCallThatTheGraderAwaits(t *testing.T) {
	testflags.OnlySlow(t)
	type call = func(*scene)
	for name, c := range map[string]struct {
		calls []call
		want  string
	}{
		"only waiting machines":           {[]call{waits, waits}, ""},
		"a loop among waiting machines":   {[]call{waits, loops, waits}, " (in orders.go:20)"},
		"a deadlock among them":           {[]call{waits, blocks, waits}, " (in orders.go:30)"},
		"a loop and a blocked call":       {[]call{blocks, loops, blocks}, " (in orders.go:20)"},
		"a loop in a helper":              {[]call{waits, callsLoop}, " (in orders.go:20, called from orders.go:40)"},
		"a busy goroutine of the student": {[]call{startsLoop, blocks}, " (in orders.go:30)"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &scene{arrived: make(chan bool), release: make(chan bool)}
			var running sync.WaitGroup
			for _, student := range c.calls {
				running.Go(func() { student(s) })
				<-s.arrived
			}
			// The goroutines need a few more instructions to block.
			assert.EventuallyWithT(t, func(t *assert.CollectT) {
				assert.Equal(t, c.want, Stuck(watchdog.Stacks))
			}, time.Minute, time.Millisecond)
			s.stop.Store(true)
			close(s.release)
			running.Wait()
		})
	}
}

func TestStuckNamesTheFunctionOfAnEmptyLoop(t *testing.T) {
	const dump = `goroutine 7 [runnable]:
quorumlab/docs/exercises/raft.(*Server).Start(0xc000012345)
	/home/ada/docs/exercises/raft/raft.go:1 +0x5
quorumlab/internal/grading/steer.(*world).boot(...)
	/home/ada/internal/grading/steer/world.go:40 +0x5
`
	assert.Equal(t, " (in function (*Server).Start)", Stuck(func() []byte { return []byte(dump) }))
}

func TestStuckOmitsHelperThatReturns(t *testing.T) {
	for _, c := range []struct {
		samples [][]int // line numbers, innermost first
		want    string
	}{
		{[][]int{{32, 22, 5}, {31, 22, 5}, {22, 5}}, " (in commit.go:22, called from commit.go:5)"},
		{[][]int{{32, 22, 5}, {41, 23, 5}}, " (in commit.go:22, called from commit.go:5)"},
		{[][]int{{21, 5}, {32, 22, 5}}, " (in commit.go:21, called from commit.go:5)"},
		{[][]int{{32, 22}, {31, 22}}, " (in commit.go:32, called from commit.go:22)"},
	} {
		taken := 0
		stacks := func() []byte {
			dump := []byte("goroutine 7 [running]:\n")
			for _, line := range c.samples[taken%len(c.samples)] {
				dump = fmt.Appendf(dump, "commit.f()\n\t/home/ada/docs/exercises/commit/commit.go:%d +0x5\n", line)
			}
			taken++
			return append(dump, "quorumlab/internal/grading.try()\n\t/home/ada/internal/grading/grading.go:40 +0x5\n"...)
		}
		assert.Equal(t, c.want, Stuck(stacks), c.samples)
	}
}

// The line directives make the following functions appear to be a student's code.

//line /home/ada/docs/exercises/orders/orders.go:10
func waits(s *scene) { s.waitInGrader() }

//line /home/ada/docs/exercises/orders/orders.go:19
func loops(s *scene) {
	for s.arrived <- true; !s.stop.Load(); {
	}
}

//line /home/ada/docs/exercises/orders/orders.go:28
func blocks(s *scene) {
	s.arrived <- true
	<-s.release
}

//line /home/ada/docs/exercises/orders/orders.go:40
func callsLoop(s *scene) { loops(s) }

//line /home/ada/docs/exercises/orders/orders.go:50
func startsLoop(s *scene) {
	var background sync.WaitGroup
	background.Go(func() { loops(s) })
}
