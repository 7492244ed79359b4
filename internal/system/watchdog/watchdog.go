// Package watchdog runs functions that may never return or fill the memory. Go can't stop a
// goroutine, so such a function is abandoned.
package watchdog

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// Run runs a function in its own goroutine, and looks after it at regular intervals. The argument
// still is how long its progress has stayed the same. If check returns an error, Run abandons the
// function and returns that error.
func Run[P comparable](run func(), interval time.Duration, progress func() P, check func(now P, stalled time.Duration) error) (Ending, error) {
	ended := make(chan Ending, 1)
	go Observe(run, func(e Ending) { ended <- e })
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	var last P
	// Add up intervals instead of reading the clock: a process that was stopped, as by a debugger,
	// has not used the time.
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

// HeapExceeds reports whether the heap has more than this number of bytes, without garbage.
func HeapExceeds(limit uint64) bool {
	if HeapBytes() <= limit {
		return false
	}
	runtime.GC()
	return HeapBytes() > limit
}

// HeapBytes returns the size of the heap, with garbage.
func HeapBytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// Stacks returns the stack traces of all goroutines, up to a limit.
func Stacks() []byte {
	for size := 1 << 20; ; size *= 4 {
		text := make([]byte, size)
		if n := runtime.Stack(text, true); n < size || size >= 1<<28 {
			return text[:n]
		}
	}
}
