//go:build known

package pogreb

import (
	"os"
	"testing"

	"github.com/akrylysov/pogreb"
)

// TestPlainTornWrite reproduces the torn write bug without the simulator. It is expected to fail.
func TestPlainTornWrite(t *testing.T) {
	t.Chdir(t.TempDir())
	db := mustOpen(t, "first")
	must(t, db.Put([]byte("torn"), make([]byte, 5000)))
	must(t, os.CopyFS("second", os.DirFS("first")))  // copy the open database to simulate a crash
	must(t, os.Truncate("second/00000-1.psg", 4096)) // keep only the first page of the write

	db = mustOpen(t, "second")
	must(t, db.Put([]byte("key"), []byte("synced")))
	must(t, os.CopyFS("third", os.DirFS("second")))

	if value, err := mustOpen(t, "third").Get([]byte("key")); string(value) != "synced" {
		t.Fatalf("the synced value is lost: got %q, %v", value, err)
	}
}

// TestPlainClose reproduces the bug in Close without the simulator. It is expected to fail.
func TestPlainClose(t *testing.T) {
	t.Chdir(t.TempDir())
	db := mustOpen(t, "db")
	must(t, db.Put([]byte("key"), []byte("synced")))
	must(t, db.Close())
	must(t, os.Truncate("db/index.pmt", 0)) // Close created this file without syncing it
	mustOpen(t, "db")
}

func mustOpen(t *testing.T, dir string) *pogreb.DB {
	t.Helper()
	db, err := pogreb.Open(dir, &pogreb.Options{BackgroundSyncInterval: -1})
	must(t, err)
	return db
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
