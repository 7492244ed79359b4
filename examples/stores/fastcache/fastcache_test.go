//go:build known

package fastcache

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/fastcache"

	"quorumlab/examples/stores"
	"quorumlab/programs"
	"quorumlab/sim"
)

// TestFastcache is expected to fail, because SaveToFile is not atomic. The library does not claim
// to sync its files, so the test only kills the process and does not simulate power loss.
func TestFastcache(t *testing.T) {
	c := stores.Cluster(open)
	c.KeepWrites, c.Duration, c.Settle = true, 5*time.Second, time.Second
	c.Faults = func(*rand.Rand, int) sim.Schedule { // crash at a fixed point, because saves are too slow for a random search
		return sim.Schedule{sim.CrashPoint{Span: sim.Between(time.Second, 2*time.Second), Target: "S1", After: "file.go:69", By: sim.ByKill, Length: sim.Duration(time.Second / 10)}}
	}
	programs.Test(t, c)
}

// open returns a store that saves the cache after each write. The cache is large enough that no
// entries are evicted.
func open() (stores.Store, error) {
	cache := fastcache.LoadFromFileOrNew("cache", 128<<20)
	var mu sync.Mutex
	return stores.Store{
		Get: func(key []byte) ([]byte, error) {
			mu.Lock()
			defer mu.Unlock()
			return cache.Get(nil, key), nil
		},
		Put: func(key, value []byte) error {
			mu.Lock()
			defer mu.Unlock()
			cache.Set(key, value)
			return cache.SaveToFile("cache")
		},
	}, nil
}
