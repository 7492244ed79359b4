// Package watchdog supervises functions that may hang or exhaust memory. Go cannot kill a
// goroutine, so such a function is abandoned and keeps running.
package watchdog

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// Run calls run in a new goroutine and polls its progress at the given interval. On each poll, it
// calls check with the current progress and the time since the progress last changed. If check
// returns an error, Run abandons the goroutine and returns the error.
func Run[P comparable](run func(), interval time.Duration, progress func() P, check func(now P, stalled time.Duration) error) (Ending, error) {
	ended := make(chan Ending, 1)
	go Observe(run, func(e Ending) { ended <- e })
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	var last P
	// Count ticks instead of reading the clock, so that time spent suspended, for example in a
	// debugger, is not mistaken for a stall.
	stalled := time.Duration(0)
	for {
		select {
		case e := <-ended:
			return e, nil
		case <-ticker.C:
		}
		now := progress()
		stalled += interval
		if now != last {
			last, stalled = now, 0
		}
		if err := check(now, stalled); err != nil {
			return Ending{}, err
		}
	}
}

// HeapExceeds reports whether the live heap is larger than limit bytes. It may force a garbage
// collection to find out.
func HeapExceeds(limit uint64) bool {
	if HeapBytes() <= limit {
		return false
	}
	runtime.GC()
	return HeapBytes() > limit
}

// HeapBytes returns the current heap size, including uncollected garbage.
func HeapBytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// Stacks returns the stack traces of all goroutines, truncated to 256 MiB.
func Stacks() []byte {
	for size := 1 << 20; ; size *= 4 {
		text := make([]byte, size)
		if n := runtime.Stack(text, true); n < size || size >= 1<<28 {
			return text[:n]
		}
	}
}
