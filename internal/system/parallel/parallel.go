// Package parallel distributes work across CPU cores. The work usually consists of simulation runs,
// so the functions hold the garbage collector ballast while they run.
package parallel

import (
	"cmp"
	"context"
	"iter"
	"runtime"
	"sync"
	"sync/atomic"

	"quorumlab/internal/system/ballast"
	"quorumlab/internal/system/watchdog"
)

// Each calls do concurrently for every item and waits for all calls to finish. If workers is zero,
// it defaults to GOMAXPROCS. The next item is requested only when a worker is free, so the iterator
// can stop early based on the results of previous calls.
//
// If a call panics or exits its goroutine, as t.FailNow does, Each starts no more calls. It waits
// for the running calls, and then repeats the panic or exit in the caller's goroutine.
func Each[T any](workers int, items iter.Seq[T], do func(T)) {
	defer ballast.Hold()()
	busy := make(chan struct{}, cmp.Or(workers, runtime.GOMAXPROCS(0)))
	var running sync.WaitGroup
	var failure atomic.Pointer[watchdog.Ending]
	ended := func(e watchdog.Ending) {
		if !e.Returned {
			failure.CompareAndSwap(nil, new(e))
		}
		<-busy
	}
	busy <- struct{}{}
	for item := range items {
		running.Go(func() { watchdog.Observe(func() { do(item) }, ended) })
		busy <- struct{}{}
		if failure.Load() != nil {
			break
		}
	}
	running.Wait()
	if e := failure.Load(); e != nil {
		e.Repeat()
	}
}

// First calls find concurrently for i from 0 to n-1, until a call returns true. It returns the
// value for the lowest such i, so the result does not depend on the number of workers.
func First[T any](workers, n int, find func(i int) (T, bool)) (first T, found bool) {
	var lock sync.Mutex
	end := n
	more := func(i int) bool {
		lock.Lock()
		defer lock.Unlock()
		return i < end
	}
	Each(workers, func(yield func(int) bool) {
		for i := 0; more(i) && yield(i); i++ {
		}
	}, func(i int) {
		if value, ok := find(i); ok {
			lock.Lock()
			defer lock.Unlock()
			if i < end {
				first = value
				found = true
				end = i
			}
		}
	})
	return first, found
}

// For calls do concurrently for i from 0 to n-1, until a call fails or ctx is done. It returns the
// error for the lowest i. If progress is not nil, it is called after each call to do, and never
// concurrently.
func For(ctx context.Context, workers, n int, do func(i int) error, progress func(done int)) error {
	var lock sync.Mutex
	done := 0
	type failure struct{ error }
	first, _ := First(workers, n, func(i int) (failure, bool) {
		if ctx.Err() != nil {
			return failure{ctx.Err()}, true
		}
		err := do(i)
		if progress != nil {
			lock.Lock()
			defer lock.Unlock()
			done++
			progress(done)
		}
		return failure{err}, err != nil
	})
	return first.error
}

// Map calls do for i from 0 to n-1, using all cores, and returns the results in order.
func Map[T any](n int, do func(i int) T) []T {
	results := make([]T, n)
	First(0, n, func(i int) (struct{}, bool) {
		results[i] = do(i)
		return struct{}{}, false
	})
	return results
}
