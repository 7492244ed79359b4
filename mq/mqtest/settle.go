package mqtest

import (
	"runtime/metrics"
	"sync/atomic"
	"time"

	"quorumlab/internal/system/cputime"
)

// Outside testing/synctest, settle works in rounds. It counts rounds and CPU time, not seconds, because
// a busy machine can stall any thread for long.
const (
	roundLength  = time.Millisecond
	silentRounds = 10  // are enough
	maxRounds    = 100 // for clients that never fall silent
	// These limit the wait for goroutines that have work, because they may belong to other tests.
	maxComputing  = 100 * time.Millisecond
	maxWorkRounds = 2000
	// maxCallRounds is the length from which a system call is taken to be blocked, as in exec.Cmd.Wait.
	maxCallRounds = 100
)

// settle lets the broker handle what clients have sent. It waits until they have been silent for some
// rounds. A round doesn't count if another goroutine has work, because that may be a client or the broker.
func (b *Broker) settle() {
	if inBubble() {
		time.Sleep(time.Nanosecond) // ends when the others are blocked. synctest.Wait would panic if the test is in it too
		return
	}
	others := goroutines{cpuLimit: cputime.Total() + maxComputing}
	for silent, round := 0, 0; silent < silentRounds && round < maxRounds && b.reads.Load() > 0; {
		before := b.reads.Load()
		time.Sleep(roundLength)
		switch {
		case b.reads.Load() != before:
			silent = 0
			round++
		case !others.haveWork():
			silent++
			round++
		}
	}
}

// goroutines watches the other goroutines of the process.
type goroutines struct {
	cpuLimit   time.Duration
	rounds     int
	callRounds int // in a row, with more goroutines in system calls than blockedCalls
}

// blockedCalls is the number of goroutines whose system calls take too long to wait for them.
var blockedCalls atomic.Uint64

// haveWork is called once in each silent round. Beyond the limits, it returns false.
func (g *goroutines) haveWork() bool {
	g.rounds++
	if g.rounds > maxWorkRounds || cputime.Total() > g.cpuLimit {
		return false
	}
	calls := countGoroutines("not-in-go")
	g.callRounds++
	if calls <= blockedCalls.Load() || g.callRounds > maxCallRounds {
		blockedCalls.Store(calls)
		g.callRounds = 0
	}
	return g.callRounds > 0 || othersCompute()
}

// othersCompute reports whether another goroutine runs or waits for a CPU. It looks many times,
// because the runtime also counts a thread that briefly searches for work.
func othersCompute() bool {
	const samples = 100
	for range samples {
		if countGoroutines("running", "runnable") <= 1 {
			return false
		}
	}
	return true
}

// countGoroutines returns how many goroutines are in some states of package runtime/metrics.
func countGoroutines(states ...string) (n uint64) {
	samples := make([]metrics.Sample, len(states))
	for i, state := range states {
		samples[i].Name = "/sched/goroutines/" + state + ":goroutines"
	}
	metrics.Read(samples)
	for _, sample := range samples {
		n += sample.Value.Uint64()
	}
	return n
}
