//go:build go1.26

package ordinary

import (
	"iter"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
)

func TestSettings(t *testing.T) {
	if got := runtime.GOMAXPROCS(runtime.GOMAXPROCS(3)); got != 3 {
		t.Error(got)
	}
	if got := debug.SetGCPercent(debug.SetGCPercent(50)); got != 50 {
		t.Error(got)
	}
}

func TestCollectionEmptiesPool(t *testing.T) {
	var pool sync.Pool
	pool.Put(t)
	runtime.GC()
	runtime.GC()
	if pool.Get() != nil {
		t.Fatal("it is still there")
	}
}

func TestLocksInIterator(t *testing.T) {
	var mu sync.Mutex
	together(func(int) {
		next, stop := iter.Pull(func(yield func(int) bool) {
			mu.Lock()
			defer mu.Unlock()
			yield(1)
		})
		defer stop()
		if n, _ := next(); n != 1 {
			t.Error(n)
		}
	})
}
