//go:build known

package raftwal

import (
	"os"
	"testing"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// TestPlainFullSegment reproduces the bug without the simulator. It is expected to fail.
func TestPlainFullSegment(t *testing.T) {
	const segment = "00000000000000000001-0000000000000000.wal"
	running, crashed := t.TempDir(), t.TempDir()
	log, err := wal.Open(running, wal.WithSegmentSize(4096))
	must(t, err)
	defer log.Close()

	// Simulate a crash after the append that fills the segment, but before the rotation updates
	// wal-meta.db.
	must(t, os.CopyFS(crashed, os.DirFS(running)))
	must(t, log.StoreLog(&raft.Log{Index: 1, Data: make([]byte, 4096)}))
	full, err := os.ReadFile(running + "/" + segment)
	must(t, err)
	must(t, os.WriteFile(crashed+"/"+segment, full, 0o600))

	log, err = wal.Open(crashed, wal.WithSegmentSize(4096))
	must(t, err)
	defer log.Close()
	must(t, log.StoreLog(&raft.Log{Index: 2}))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
