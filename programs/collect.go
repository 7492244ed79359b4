//go:build quorumlab

package programs

import (
	"math/rand/v2"
	"runtime"
	"runtime/metrics"
)

// The Go garbage collector runs only when the collect method starts it, while all programs are
// idle, because its timing would otherwise affect their scheduling. Most runs finish without a
// collection.
const (
	collectEvery = 10_000    // check the heap size after this many calls to step
	collectAfter = 4 << 20   // also check it after this many bytes have been sent
	collectAbove = 512 << 20 // heap size in bytes that triggers a collection
)

// collect periodically checks the heap size, and runs the garbage collector if the heap is too
// large.
func (k *kernel) collect() {
	k.calls++
	if k.calls%collectEvery != 0 && k.sent < collectAfter {
		return
	}
	k.sent = 0
	// Reseed the runtime's random number generator afterwards, because a garbage collection
	// switches goroutines and so consumes random numbers, in a quantity that depends on the heap.
	defer labSeed(rand.Uint64(), k.ranked)
	used := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(used)
	if used[0].Value.Uint64() > collectAbove {
		runtime.GC()
		// Let the background sweeper finish too, or it would be scheduled between the programs'
		// goroutines.
		for range 1000 {
			runtime.Gosched()
		}
	}
}
