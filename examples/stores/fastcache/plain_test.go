//go:build known

package fastcache

import (
	"os"
	"testing"

	"github.com/VictoriaMetrics/fastcache"
)

// TestPlainKill reproduces the bug without the simulator. It is expected to fail.
func TestPlainKill(t *testing.T) {
	t.Chdir(t.TempDir())
	cache := fastcache.New(1)
	cache.Set([]byte("key"), []byte("saved"))
	must(t, cache.SaveToFile("cache"))
	must(t, os.Remove("cache/data.0.bin")) // simulate a kill while SaveToFile is removing the old directory
	cache, err := fastcache.LoadFromFile("cache")
	must(t, err)
	if !cache.Has([]byte("key")) {
		t.Fatal("the cache loaded without an error, but the saved value was lost")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
