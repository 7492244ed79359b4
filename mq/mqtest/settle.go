package mqtest

import (
	"runtime/metrics"
	"sync/atomic"
	"time"

	"quorumlab/internal/system/cputime"
)

// Outside testing/synctest, we wait for clients to become quiet by polling in rounds of
// roundLength. The limits are expressed in rounds and CPU time rather than wall time, because a
// busy machine can stall any thread for a long time.
const (
	roundLength  = time.Millisecond
	silentRounds = 10  // polls without client traffic or busy goroutines after which clients are considered idle
	maxRounds    = 100 // limit for clients that never stop sending; polls spent waiting for busy goroutines don't count
	// These constants limit the wait for busy goroutines, which may belong to other tests.
	maxComputing  = 100 * time.Millisecond
	maxWorkRounds = 2000
	// maxCallRounds is the number of polls after which a goroutine in a system call is assumed to
	// be blocked indefinitely, as in exec.Cmd.Wait.
	maxCallRounds = 100
)

// settle waits for the broker to process everything that clients have sent, by waiting until they
// have been quiet for silentRounds rounds. A round does not count if another goroutine is busy,
// because that goroutine may be a client or the broker.
func (b *Broker) settle() {
	if inBubble() {
		// Sleep returns once all other goroutines are blocked. synctest.Wait would panic if the
		// test called it concurrently.
		time.Sleep(time.Nanosecond)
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

// goroutines monitors whether the other goroutines in the process are busy.
type goroutines struct {
	cpuLimit   time.Duration
	rounds     int
	callRounds int // consecutive polls that found more goroutines in system calls than the baseline, blockedCalls
}

// blockedCalls is the number of goroutines that are assumed to be blocked in long system calls, and
// are not worth waiting for.
var blockedCalls atomic.Uint64

// haveWork reports whether other goroutines are running, runnable or in a short system call. It is
// called after each poll that saw no client traffic, and always returns false once the limit on
// polls or CPU time has been exceeded.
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

// othersCompute reports whether another goroutine is running or runnable. It takes many samples,
// because the runtime also counts threads that are briefly searching for work.
func othersCompute() bool {
	const samples = 100
	for range samples {
		if countGoroutines("running", "runnable") <= 1 {
			return false
		}
	}
	return true
}

// countGoroutines returns the total number of goroutines in the given scheduler states, as named by
// runtime/metrics.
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
