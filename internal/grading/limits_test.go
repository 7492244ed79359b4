package grading_test

import (
	"os"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/grading"
	"quorumlab/internal/grading/limits"
	"quorumlab/internal/grading/stack"
	"quorumlab/internal/testing/testflags"
)

func TestGoexitFailsOnlyCurrentExercisePart(t *testing.T) {
	r := grading.Grade([]grading.Part{{Name: "exits", Points: 1, Try: func() error { runtime.Goexit(); return nil }}, {Name: "next", Points: 1, Try: func() error { return nil }}})
	assert.Contains(t, r[0].Wrong, "ended its goroutine")
	assert.Empty(t, r[1].Wrong)
}

// The grader abandons a call that never returns. The error has no source location, because this test is
// not an exercise.
func TestEndlessCallIsAbandoned(t *testing.T) {
	var stop atomic.Bool
	defer stop.Store(true)
	err, abandoned := limits.Try(limits.Part{Call: 40 * time.Millisecond, Try: func() error {
		grading.SetInput(func() string { return "with Term=3" })
		grading.Calling()
		for !stop.Load() {
		}
		return nil
	}})
	assert.EqualError(t, err, "stopped: a call to your code did not return\nwith Term=3")
	assert.True(t, abandoned)
}

func TestSourceLocationFromStack(t *testing.T) {
	assert.Equal(t, " (in raft.go:25)", stack.InCode([]byte("panic(...)\n\tquorumlab/docs/exercises/grading/forward.go:7\nx\n\t/home/a/docs/exercises/raft/raft.go:25 +0x1\n")))
	assert.Equal(t, " (in my raft.go:25)", stack.InCode([]byte(`C:\a\docs\exercises\raft\my raft.go:25 +0x1`)))
	assert.Empty(t, stack.InCode([]byte("docs/exercises/raft/grade_test.go:7")))

	// The working directory normally contains the student's code, but here it contains the grader.
	dir, err := os.Getwd()
	require.NoError(t, err)
	assert.Empty(t, stack.InCode([]byte(dir+"/grading.go:7")))
}

func TestMemoryIsLimited(t *testing.T) {
	testflags.OnlySlow(t) // allocates three gigabytes
	stop, stopped := make(chan bool), make(chan bool)
	r := grading.Grade([]grading.Part{{Name: "fills", Points: 1, Try: func() error {
		defer close(stopped)
		var all [][]byte
		for range limits.MostMemory/(64<<20) + 1 {
			all = append(all, make([]byte, 64<<20))
		}
		<-stop
		runtime.KeepAlive(all)
		return nil
	}}, {Name: "next", Points: 1, Try: func() error { return nil }}})
	close(stop)
	<-stopped
	runtime.GC() // otherwise, later tests could accumulate twice as much garbage before the next collection
	assert.Contains(t, r[0].Wrong, "3 GiB of memory")
	assert.Contains(t, r[1].Wrong, "not tried")
}
