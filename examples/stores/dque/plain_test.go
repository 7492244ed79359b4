//go:build known

package dque

import (
	"os"
	"testing"

	"github.com/joncrlsn/dque"
)

// TestPlainKill reproduces the bug without the simulator. It is expected to fail.
func TestPlainKill(t *testing.T) {
	t.Chdir(t.TempDir())
	build := func() any { return new(string) }
	q, err := dque.New("queue", ".", 50, build)
	must(t, err)
	must(t, q.Enqueue("item"))
	must(t, q.Close())
	must(t, os.Truncate("queue/0000000000001.dque", 4)) // simulate a kill after Enqueue writes the length but not the item
	_, err = dque.Open("queue", ".", 50, build)
	must(t, err)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
