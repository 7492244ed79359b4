//go:build known

package seaweedraft

import (
	"os"
	"testing"
	"time"

	"github.com/seaweedfs/raft"
	"github.com/seaweedfs/raft/protobuf"
)

// TestPlainTornWrite reproduces the torn write bug without the simulator. It is expected to fail.
func TestPlainTornWrite(t *testing.T) {
	t.Run("only the length", func(t *testing.T) { tear(t, 9) })
	t.Run("a part of the data", func(t *testing.T) { tear(t, 10) })
}

// tear simulates a torn write by truncating the second entry to kept bytes, and then checks that
// later entries survive a restart.
func tear(t *testing.T, kept int64) {
	dir := t.TempDir()
	s := follower(t, dir)
	accept(t, s, 1)
	first, err := os.Stat(s.LogPath())
	must(t, err)
	accept(t, s, 2)
	s.Stop()
	must(t, os.Truncate(s.LogPath(), first.Size()+kept))

	s = follower(t, dir)
	accept(t, s, 2)
	accept(t, s, 3)
	s.Stop()

	s = follower(t, dir)
	defer s.Stop()
	if n := len(s.LogEntries()); n != 3 {
		t.Fatalf("acknowledged entries are lost: the log has %d of 3", n)
	}
}

// TestPlainLateRequest shows, without the simulator, that a delayed AppendEntries request truncates
// the log. It is expected to fail.
func TestPlainLateRequest(t *testing.T) {
	s := follower(t, t.TempDir())
	defer s.Stop()
	accept(t, s, 1)
	accept(t, s, 2)
	accept(t, s, 1) // an earlier request that timed out arrives late
	if n := len(s.LogEntries()); n != 2 {
		t.Fatalf("acknowledged entries are lost: the log has %d of 2", n)
	}
}

// follower starts a server that never calls an election.
func follower(t *testing.T, dir string) raft.Server {
	s, err := raft.NewServer("follower", dir, raft.NewHTTPTransporter("/", time.Second), nil, nil, "")
	must(t, err)
	s.SetElectionTimeout(time.Hour)
	must(t, s.Start())
	return s
}

// accept sends the follower a single entry from the leader of term 1, and fails the test if the
// entry is rejected.
func accept(t *testing.T, s raft.Server, index uint64) {
	t.Helper()
	if !s.AppendEntries(&raft.AppendEntriesRequest{
		Term: 1, LeaderName: "leader", PrevLogIndex: index - 1, PrevLogTerm: min(index-1, 1),
		Entries: []*protobuf.LogEntry{{Index: index, Term: 1, CommandName: "raft:nop"}},
	}).Success() {
		t.Fatalf("the follower rejected entry %d", index)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
