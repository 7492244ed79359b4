//go:build known

package diskqueue

import (
	"os"
	"testing"
	"time"

	"github.com/nsqio/go-diskqueue"
)

// TestPlainKill reproduces the bug without the simulator. It is expected to fail.
func TestPlainKill(t *testing.T) {
	t.Chdir(t.TempDir())
	open := func() diskqueue.Interface {
		return diskqueue.New("queue", ".", 1<<20, 1, 1000, 1, time.Hour, func(diskqueue.LogLevel, string, ...any) {})
	}
	q := open()
	must(t, q.Put([]byte("a message before the crash")))
	must(t, q.Close())
	must(t, os.Remove("queue.diskqueue.meta.dat")) // simulate a kill before the first sync

	q = open()
	defer q.Close()
	messages := []string{"one", "two", "three"}
	for _, m := range messages {
		must(t, q.Put([]byte(m)))
	}
	for _, want := range messages {
		if q.Depth() == 0 {
			t.Fatalf("synced message %q was lost", want)
		}
		if got := string(<-q.ReadChan()); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
