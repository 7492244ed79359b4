//go:build known

package seaweedraft

import (
	"os"
	"testing"
	"time"

	"github.com/seaweedfs/raft"
	"github.com/seaweedfs/raft/protobuf"
)

// TestPlainTornWrite fails without the simulator.
func TestPlainTornWrite(t *testing.T) {
	t.Run("only the length", func(t *testing.T) { tear(t, 9) })
	t.Run("a part of the data", func(t *testing.T) { tear(t, 10) })
}

// tear keeps only some bytes of the second entry, as a crash can.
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

// TestPlainLateRequest fails without the simulator.
func TestPlainLateRequest(t *testing.T) {
	s := follower(t, t.TempDir())
	defer s.Stop()
	accept(t, s, 1)
	accept(t, s, 2)
	accept(t, s, 1) // the leader had sent this first, and had given up waiting for the answer
	if n := len(s.LogEntries()); n != 2 {
		t.Fatalf("acknowledged entries are lost: the log has %d of 2", n)
	}
}

// follower starts a server that sends nothing.
func follower(t *testing.T, dir string) raft.Server {
	s, err := raft.NewServer("follower", dir, raft.NewHTTPTransporter("/", time.Second), nil, nil, "")
	must(t, err)
	s.SetElectionTimeout(time.Hour)
	must(t, s.Start())
	return s
}

// accept gives a follower one entry from the leader of term 1.
func accept(t *testing.T, s raft.Server, index uint64) {
	t.Helper()
	if !s.AppendEntries(&raft.AppendEntriesRequest{
		Term: 1, LeaderName: "leader", PrevLogIndex: index - 1, PrevLogTerm: min(index-1, 1),
		Entries: []*protobuf.LogEntry{{Index: index, Term: 1, CommandName: "raft:nop"}},
	}).Success() {
		t.Fatalf("the follower refuses entry %d", index)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
