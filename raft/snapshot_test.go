package raft

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// snapshotting returns a configuration that takes a snapshot every four entries. The keep
// argument specifies how many entries from before the snapshot remain in the log.
func snapshotting(n, keep int) Config {
	config := paperConfig(n)
	config.SnapshotEntries, config.SnapshotKeep, config.SnapshotChunkBytes = 4, keep, 10
	return config
}

// snapshotLeader returns the leader of three servers in term 1, with committed entries
// up to index last and a snapshot.
func snapshotLeader(t *testing.T, keep int, last Index) *fixture {
	f := bootConfig(t, 1, snapshotting(3, keep))
	f.elect()
	for i := Index(2); i <= last; i++ {
		f.request(7, uint64(i))
	}
	f.sync()
	f.receive(2, AppendEntriesReply{Term: 1, Success: true, MatchIndex: last})
	f.expire(SnapshotTimer)
	f.sync()
	f.take()
	return f
}

// A server takes a snapshot after it has handled the queued messages, and compacts its log once
// the snapshot is durable (dissertation §5.1).
func TestLogIsCompactedOnceSnapshotIsDurable(t *testing.T) {
	for _, keep := range []int{0, 2, 9} {
		f := bootConfig(t, 2, snapshotting(3, keep))
		f.ask(1, AppendEntries{Term: 1, Entries: testEntries(1, 1, 1, 1, 1, 1, 1), LeaderCommit: 5})
		require.Zero(t, f.env.timers[SnapshotTimer], "the snapshot must be scheduled with no delay")
		require.Zero(t, f.snapshot.index)
		f.expire(SnapshotTimer)
		require.Equal(t, Index(1), f.FirstIndex(), "the log must not be compacted before the snapshot is durable")
		require.Zero(t, f.snapshot.index)
		f.sync()
		require.Equal(t, Index(5), f.snapshot.index)
		require.Equal(t, Index(6-min(keep, 5)), f.FirstIndex())
		require.Equal(t, Index(6), f.LastIndex())

		f.crash()
		require.Equal(t, Index(5), f.LastApplied())
		require.Equal(t, Index(5), f.CommitIndex())
		require.Len(t, f.machine.commands, 5)
		require.Equal(t, Index(6-min(keep, 5)), f.FirstIndex())
		require.Equal(t, testEntries(6, 1), f.log.all()[len(f.log.all())-1:])
	}
}

// Resetting the timer would move it to the end of the inbox, so a server whose inbox is never empty
// would never take a snapshot.
func TestBusyServerDoesNotPostponeSnapshot(t *testing.T) {
	f := bootConfig(t, 2, snapshotting(3, 0))
	commit := func(i Index) {
		f.ask(1, AppendEntries{Term: 1, PrevLogIndex: i - 1, PrevLogTerm: f.log.term(i - 1), Entries: testEntries(i, 1), LeaderCommit: i})
	}
	for i := Index(1); i <= 4; i++ {
		commit(i)
	}
	require.Contains(t, f.env.timers, SnapshotTimer)
	const untouched = time.Hour // a delay that the server never sets
	f.env.timers[SnapshotTimer] = untouched
	commit(5)
	require.Equal(t, untouched, f.env.timers[SnapshotTimer], "a commit must not reset the timer")
	f.TakeSnapshot()
	require.Equal(t, untouched, f.env.timers[SnapshotTimer], "TakeSnapshot must not reset the timer")

	f.expire(SnapshotTimer)
	f.sync()
	require.Equal(t, Index(5), f.snapshot.index)
	for i := Index(6); i <= 9; i++ {
		commit(i)
	}
	require.Contains(t, f.env.timers, SnapshotTimer, "the next snapshot must be scheduled too")
}

// Large commands trigger a snapshot before SnapshotEntries is reached, and reduce the number of
// entries that the log retains.
func TestLargeCommandsTriggerSnapshot(t *testing.T) {
	config := snapshotting(3, 9)
	length := len(testEntry(1, 1).Request.Command)
	config.SnapshotEntries, config.SnapshotBytes = 100, 3*length
	f := bootConfig(t, 2, config)
	f.ask(1, AppendEntries{Term: 1, Entries: testEntries(1, 1, 1, 1, 1, 1), LeaderCommit: 2})
	require.NotContains(t, f.env.timers, SnapshotTimer)
	f.ask(1, AppendEntries{Term: 1, PrevLogIndex: 5, PrevLogTerm: 1, LeaderCommit: 5})
	f.expire(SnapshotTimer)
	f.sync()
	require.Equal(t, Index(5), f.snapshot.index)
	kept := max(3*length, f.snapshot.length/keptPart) / length
	require.Equal(t, Index(6-kept), f.FirstIndex())
	f.sync()
	f.crash()
	require.Equal(t, Index(5), f.LastApplied())
	require.Equal(t, Index(6), f.FirstIndex(), "entries that the snapshot covers must not be restored from disk")
}

// Log segments that a snapshot covers are deleted from the disk.
func TestSnapshotDeletesOldSegments(t *testing.T) {
	f := bootConfig(t, 2, snapshotting(3, 1))
	for i := range Index(100) {
		f.ask(1, AppendEntries{Term: 1, PrevLogIndex: i, PrevLogTerm: f.log.term(i), Entries: testEntries(i+1, 1), LeaderCommit: i + 1})
		if _, due := f.env.timers[SnapshotTimer]; due {
			f.expire(SnapshotTimer)
			f.sync()
		}
	}
	files, err := f.env.disk.List()
	require.NoError(t, err)
	require.Less(t, len(files), 3+5)
	f.crash()
	require.Equal(t, Index(100), f.LastApplied())
}

// A follower accepts an AppendEntries that starts within its compacted log, because those entries
// are committed and must match.
func TestAppendEntriesOverlappingSnapshot(t *testing.T) {
	all := testEntries(1, 1, 1, 1, 1, 1, 1, 1)
	for prev := Index(0); prev <= 4; prev++ {
		for last := prev; last <= 7; last++ {
			f := withSnapshot(t) // up to index 4, followed by one entry
			m := AppendEntries{Term: 1, PrevLogIndex: prev, PrevLogTerm: min(Term(prev), 1), Entries: all[prev:last], LeaderCommit: 7}
			require.Equal(t, AppendEntriesReply{Term: 1, Success: true, PrevLogIndex: prev, MatchIndex: last}, f.ask(1, m))
			require.Equal(t, max(last, 5), f.LastIndex())
			require.Equal(t, max(last, 4), f.CommitIndex())
			require.Equal(t, all[4:max(last, 5)], f.log.all())
		}
	}
}

// A peer that needs compacted entries receives the snapshot in chunks, and then the
// rest of the log.
func TestSnapshotIsSentInChunks(t *testing.T) {
	f := snapshotLeader(t, 0, 5)
	whole := f.snapshot.encoded.Whole()
	f.receive(3, AppendEntriesReply{Term: 1, PrevLogIndex: 0, ConflictIndex: 1})
	f.peer(3).nextIndex = 1 // as if server 3 had rejected all later indexes
	f.expire(HeartbeatTimer)
	var got []byte
	for len(got) < len(whole) {
		sent := slices.DeleteFunc(f.take(), func(e envelope) bool { return e.to != 3 })
		require.Len(t, sent, 1, "only one chunk may be in flight")
		m := sent[0].message.(InstallSnapshot)
		require.Equal(t, InstallSnapshot{
			Term: 1, LastIndex: 5, LastTerm: 1, Offset: len(got), Data: whole[len(got):min(len(got)+10, len(whole))],
			Done: len(got)+10 >= len(whole),
		}, m)
		got = append(got, m.Data...)
		reply := InstallSnapshotReply{Term: 1, LastIndex: 5, Received: len(got)}
		f.receive(3, reply)
		if len(got) < len(whole) {
			require.Len(t, f.env.sent, 1)
			f.receive(3, reply)
			require.Len(t, f.env.sent, 1, "a duplicate reply must not trigger another chunk")
		}
	}
	f.request(7, 9)
	for _, e := range f.take() {
		require.NotEqual(t, node.ID(3), e.to, "no entries may be sent before the snapshot is installed")
	}
	f.receive(3, InstallSnapshotReply{Term: 1, LastIndex: 5, Received: len(whole), Installed: true})
	require.Equal(t, Index(5), f.peer(3).matchIndex)
	sent := f.take()
	require.Len(t, sent, 1)
	require.Equal(t, Index(5), sent[0].message.(AppendEntries).PrevLogIndex)
	require.Len(t, sent[0].message.(AppendEntries).Entries, 1)
}

func TestLostSnapshotChunkIsRetransmitted(t *testing.T) {
	f := snapshotLeader(t, 0, 5)
	f.peer(3).nextIndex = 1
	f.expire(HeartbeatTimer)
	f.take()
	toThird := func() node.Message {
		f.expire(HeartbeatTimer)
		sent := slices.DeleteFunc(f.take(), func(e envelope) bool { return e.to != 3 })
		require.Len(t, sent, 1)
		return sent[0].message
	}
	require.IsType(t, AppendEntries{}, toThird(), "a chunk that may still be in flight must not be resent")
	f.env.now += f.config.ElectionTimeoutMin
	require.IsType(t, InstallSnapshot{}, toThird())
	f.receive(3, AppendEntriesReply{Term: 1, Success: true})
	require.Empty(t, f.take(), "a heartbeat reply must not trigger a chunk")
	f.env.now += time.Hour
	f.receive(3, InstallSnapshotReply{Term: 1, LastIndex: 5, Received: 0})
	require.Empty(t, f.take(), "a reply without progress must leave retransmission to the next heartbeat")
}

// TestSnapshotIsInstalled checks the InstallSnapshot receiver rules (dissertation Figure 5.3).
func TestSnapshotIsInstalled(t *testing.T) {
	source := snapshotLeader(t, 0, 5)
	whole := source.snapshot.encoded.Whole()
	piece := func(offset, end int) InstallSnapshot {
		return InstallSnapshot{Term: 2, LastIndex: 5, LastTerm: 1, Offset: offset, Data: whole[offset:end], Done: end == len(whole)}
	}
	received := func(n int) InstallSnapshotReply { return InstallSnapshotReply{Term: 2, LastIndex: 5, Received: n} }
	tests := []struct {
		name string
		log  []Term
		want []Term // the log after the snapshot
	}{
		{"empty log", nil, nil},
		{"shorter log", []Term{1, 1}, nil},
		{"log conflicts with the snapshot", []Term{2, 2, 2, 2, 2, 2}, nil},
		{"log extends beyond the snapshot", []Term{1, 1, 1, 1, 1, 2, 2}, []Term{2, 2}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := bootConfigWith(t, 2, paperConfig(3), 2, test.log...)
			require.Equal(t, received(10), f.ask(1, piece(0, 10)))
			require.Equal(t, received(10), f.ask(1, piece(0, 10)), "a duplicate chunk must be ignored")
			require.Equal(t, received(10), f.ask(1, piece(20, len(whole))), "a chunk after a gap must be ignored")
			require.Equal(t, received(20), f.ask(1, piece(10, 20)))
			f.take()
			f.receive(1, piece(20, len(whole)))
			require.Zero(t, f.LastApplied(), "the snapshot must not be applied before it is durable")
			f.sync()
			sent := f.take()
			require.Equal(t, InstallSnapshotReply{Term: 2, LastIndex: 5, Received: len(whole), Installed: true}, sent[len(sent)-1].message)
			check := func() {
				require.Equal(t, Index(5), f.LastApplied())
				require.Equal(t, Index(5), f.CommitIndex())
				require.Equal(t, Index(6), f.FirstIndex())
				require.Equal(t, test.want, f.logTerms())
				require.Equal(t, source.machine.commands, f.machine.commands)
				require.Equal(t, source.appliedHash, f.appliedHash)
			}
			check()
			f.crash()
			check()
			require.Equal(t, InstallSnapshotReply{Term: 2, LastIndex: 5, Installed: true}, f.ask(1, piece(0, 10)), "a snapshot that is already installed must be acknowledged immediately")
			require.Equal(t, InstallSnapshotReply{Term: 3, LastIndex: 5}, f.afterTerm(3).ask(1, piece(0, 10)), "a chunk from a stale leader must be rejected")
		})
	}
}

// afterTerm advances the server to the given term, and returns f.
func (f *fixture) afterTerm(term Term) *fixture {
	f.ask(3, AppendEntries{Term: term, PrevLogIndex: 99, PrevLogTerm: 99})
	return f
}

// A snapshot includes the client sessions, so a request that was applied before the snapshot is
// not applied again when it is retried.
func TestSnapshotKeepsSessions(t *testing.T) {
	source := snapshotLeader(t, 0, 5)
	f := boot(t, 2, 3)
	f.receive(1, InstallSnapshot{Term: 1, LastIndex: 5, LastTerm: 1, Data: source.snapshot.encoded.Whole(), Done: true})
	f.sync()
	retry := Entry{Term: 1, Request: rsm.Request{Client: 7, Sequence: 5, Command: []byte("again")}}
	f.ask(1, AppendEntries{Term: 1, PrevLogIndex: 5, PrevLogTerm: 1, Entries: []Entry{retry}, LeaderCommit: 6})
	require.Equal(t, Index(6), f.LastApplied())
	require.NotContains(t, f.machine.commands, "again")
}

// A crash may preserve a snapshot but lose the compaction record that follows it. After the restart,
// the entries that the snapshot covers count as durable only once the first sync has completed.
func TestSnapshotAheadOfLogIsDurableAfterSync(t *testing.T) {
	f := bootConfig(t, 2, snapshotting(3, 0))
	f.ask(1, AppendEntries{Term: 1, Entries: testEntries(1, 1, 1)})
	leader := snapshotLeader(t, 0, 4)
	require.Equal(t, Index(4), leader.snapshot.index)
	f.journal.saveSnapshot(leader.snapshot.encoded)
	f.journal.flush()
	f.sync()
	f.crash()
	require.Equal(t, Index(4), f.LastIndex())
	require.Zero(t, f.journal.durable)
	f.sync()
	require.Equal(t, Index(4), f.journal.durable)
}

// A server crashes after saving the leader's snapshot, but before replacing its own longer log. The
// conflicting entries that it discards at startup must not be treated as durable.
func TestDiscardedEntriesAreNotCountedAsDurable(t *testing.T) {
	f := bootConfigWith(t, 2, paperConfig(3), 2, 2, 2, 2, 2, 2, 2)
	f.journal.saveSnapshot(snapshotLeader(t, 0, 4).snapshot.encoded)
	f.journal.flush()
	f.sync()
	f.crash()
	f.sync()
	require.Equal(t, Index(4), f.LastIndex())
	require.Equal(t, Index(4), f.journal.durable)
}

// If a process exits before the leader's snapshot is durable, the next process reads the snapshot
// from the page cache. The old log must remain on disk in case a crash then loses the snapshot.
func TestLogIsRetainedUntilRecoveredSnapshotIsDurable(t *testing.T) {
	f := bootConfig(t, 2, paperConfig(3))
	f.ask(1, AppendEntries{Term: 1, Entries: testEntries(1, 1, 1)})
	f.journal.saveSnapshot(snapshotLeader(t, 0, 4).snapshot.encoded)
	f.restart()
	require.Equal(t, Index(4), f.LastIndex())
	f.receive(1, AppendEntries{Term: 1, PrevLogIndex: 4, PrevLogTerm: 1, Entries: testEntries(5, 1)})

	require.NoError(t, f.env.disk.Remove(snapshotName))
	state, err := openJournal(f.env, new(journal), f.config)
	require.NoError(t, err)
	require.Zero(t, state.loss)
	require.Equal(t, testEntries(1, 1, 1), state.log.all())
}

// A new leader has a snapshot at the same index as its predecessor, whose transfer was interrupted.
// The follower must not join chunks from the two leaders if their encodings can differ.
func TestSnapshotTransferAfterLeaderChange(t *testing.T) {
	const firstChunk = 64
	source := snapshotLeader(t, 0, 9)
	encode := func(cluster string) []byte {
		snap := source.snapshot
		snap.cluster = cluster
		return encodeSnapshot(snap).Whole()
	}
	for _, test := range []struct {
		name          string
		first, second string // the cluster's name, as each leader spells it
		kept          int    // number of bytes from the first leader that the follower keeps
	}{
		{"unnamed cluster", "", "", firstChunk},
		{"two spellings of the name", "1=10.0.0.1:7001,3=c:7001", "1=a:7001,3=c:7001", 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			config := paperConfig(3)
			config.Cluster = test.second
			f := bootConfig(t, 2, config)
			f.ask(1, InstallSnapshot{Term: 1, LastIndex: 9, LastTerm: 1, Data: encode(test.first)[:firstChunk]})

			whole := encode(test.second)
			reply := f.ask(3, InstallSnapshot{Term: 2, LastIndex: 9, LastTerm: 1, Data: whole[:10]})
			offset := reply.(InstallSnapshotReply).Received
			f.receive(3, InstallSnapshot{Term: 2, LastIndex: 9, LastTerm: 1, Offset: offset, Data: whole[offset:], Done: true})
			f.sync()
			require.NoError(t, f.env.exit)
			require.Equal(t, source.machine.commands, f.machine.commands)
			require.Equal(t, max(test.kept, 10), offset)
		})
	}
}
