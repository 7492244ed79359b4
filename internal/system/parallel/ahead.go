package parallel

import (
	"iter"
	"sync"
	"sync/atomic"

	"quorumlab/internal/system/ballast"
)

// Ahead yields each item together with a function that returns do(item), while background workers
// compute the results for upcoming items. If workers is zero, each result is computed on demand.
// The do function must return normally.
//
// When the loop ends, Ahead waits for any running calls and starts no new ones.
func Ahead[T, R any](workers int, items iter.Seq[T], do func(T) R) iter.Seq2[T, func() R] {
	const perWorker = 8 // look far enough ahead that one slow item doesn't leave other workers idle
	return func(yield func(T, func() R) bool) {
		defer ballast.Hold()()
		type job struct {
			item   T
			result func() R
		}
		window := perWorker * workers
		todo := make(chan job, window+1)
		var ended atomic.Bool
		var running sync.WaitGroup
		for range workers {
			running.Go(func() {
				for j := range todo {
					if !ended.Load() {
						j.result()
					}
				}
			})
		}
		defer running.Wait()
		defer close(todo)
		defer ended.Store(true)

		var waiting []job
		yieldUntil := func(left int) bool {
			for len(waiting) > left {
				next := waiting[0]
				waiting[0] = job{} // release the result, which may be large
				waiting = waiting[1:]
				if !yield(next.item, next.result) {
					return false
				}
			}
			return true
		}
		for item := range items {
			j := job{item, sync.OnceValue(func() R { return do(item) })}
			waiting = append(waiting, j)
			if workers > 0 {
				todo <- j
			}
			if !yieldUntil(window) {
				return
			}
		}
		yieldUntil(0)
	}
}
