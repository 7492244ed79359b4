package raft

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/rsm"
)

func longEntry(term Term) Entry {
	return Entry{Term: term, Request: rsm.Request{Client: 5, Sequence: 1, Command: make([]byte, maxChunkBytes+1)}}
}

// A probe is retransmitted with every heartbeat, so it must not carry a large entry.
func TestProbeOmitsLargeEntry(t *testing.T) {
	f := boot(t, 1, 3)
	f.ask(2, AppendEntries{Term: 1, Entries: []Entry{testEntry(1, 1), longEntry(1)}})
	f.elect()
	f.take()
	probe := f.ask(3, AppendEntriesReply{Term: f.currentTerm, PrevLogIndex: 2, ConflictIndex: 2}).(AppendEntries)
	require.Equal(t, Index(1), probe.PrevLogIndex)
	require.Empty(t, probe.Entries)
	f.receive(3, AppendEntriesReply{Term: f.currentTerm, PrevLogIndex: 1, Success: true, MatchIndex: 1})
	require.Len(t, f.take()[0].message.(AppendEntries).Entries[0].Request.Command, maxChunkBytes+1)
}

// Taking a snapshot does not rewrite the large entries that follow it, and those entries still
// survive a crash.
func TestSnapshotDoesNotRewriteLargeEntries(t *testing.T) {
	config := snapshotting(3, 0)
	config.SnapshotBytes = 1
	f := bootConfig(t, 2, config)
	f.ask(1, AppendEntries{Term: 1, Entries: []Entry{testEntry(1, 1), longEntry(1)}, LeaderCommit: 1})
	before := f.journal.wal.Appended()
	f.expire(SnapshotTimer)
	f.sync()
	require.Equal(t, Index(1), f.snapshot.index)
	require.Equal(t, before, f.journal.wal.Appended())
	f.crash()
	require.Equal(t, Index(1), f.LastApplied())
	require.Len(t, f.log.at(2).Request.Command, maxChunkBytes+1)
}
