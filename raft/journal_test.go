package raft

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/rsm"
)

// A message is not sent until the state that it reports is durable.
func TestMessagesWaitUntilStateIsDurable(t *testing.T) {
	tests := []struct {
		name   string
		make   func(f *fixture)
		answer node.Message
	}{
		{"vote", func(f *fixture) { f.receive(2, RequestVote{Term: 2}) }, RequestVoteReply{2, true}},
		{"entries", func(f *fixture) {
			f.receive(2, AppendEntries{Term: 1, Entries: testEntries(1, 1)})
		}, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 1}},
		{"rejection in a new term", func(f *fixture) {
			f.receive(2, AppendEntries{Term: 7, PrevLogIndex: 1, PrevLogTerm: 1})
		}, AppendEntriesReply{Term: 7, PrevLogIndex: 1, ConflictIndex: 1}},
		{"candidacy", func(f *fixture) { f.expire(ElectionTimer) }, RequestVote{Term: 2}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := bootWith(t, 1, 2, 1)
			test.make(f)
			require.Empty(t, f.take())
			f.sync()
			require.Equal(t, []envelope{{2, test.answer}}, f.take())
		})
	}
}

// Writes that are issued while a sync is in flight share the next sync. When that sync completes,
// the server sends the replies for all of those writes.
func TestSyncsAreGrouped(t *testing.T) {
	f := bootWith(t, 2, 3, 1)
	for i := range 3 {
		prev := Index(i)
		f.receive(1, AppendEntries{Term: 1, PrevLogIndex: prev, PrevLogTerm: f.log.term(prev), Entries: testEntries(prev+1, 1)})
	}
	before := f.env.disk.Started()
	f.sync()
	require.Len(t, f.take(), 3)
	require.Equal(t, before+1, f.env.disk.Started())
}

func TestRestartReplaysTermVoteAndLog(t *testing.T) {
	f := boot(t, 1, 3)
	f.ask(2, RequestVote{Term: 4})
	f.ask(2, AppendEntries{Term: 4, Entries: testEntries(1, 4, 4, 4), LeaderCommit: 2})
	f.ask(3, AppendEntries{Term: 5, PrevLogIndex: 2, PrevLogTerm: 4, Entries: testEntries(3, 5)})
	f.ask(2, RequestVote{Term: 6, LastLogIndex: 3, LastLogTerm: 5})
	f.crash()
	require.Equal(t, Term(6), f.Term())
	require.Equal(t, node.ID(2), f.votedFor)
	require.Equal(t, testEntries(1, 4, 4, 5), f.log.all())
	require.Equal(t, Follower, f.Role())
	require.Zero(t, f.CommitIndex(), "commitIndex must not survive a restart")
	require.Equal(t, RequestVoteReply{6, false}, f.ask(3, RequestVote{Term: 6, LastLogIndex: 9, LastLogTerm: 6}))
}

func TestCrashDiscardsUnsyncedState(t *testing.T) {
	f := boot(t, 1, 3)
	f.ask(2, AppendEntries{Term: 1, Entries: testEntries(1, 1)})
	f.receive(2, AppendEntries{Term: 1, PrevLogIndex: 1, PrevLogTerm: 1, Entries: testEntries(2, 1)})
	f.receive(3, RequestVote{Term: 2, LastLogIndex: 2, LastLogTerm: 1})
	require.Empty(t, f.take())
	f.crash()
	require.Equal(t, []Term{1}, f.logTerms())
	require.Equal(t, Term(1), f.Term())
	require.Zero(t, f.votedFor)
}

// Data that is read after a process restart may not be durable yet, so a reply that depends on
// it waits for a sync.
func TestRecoveredEntriesAreSyncedBeforeReply(t *testing.T) {
	f := boot(t, 1, 3)
	f.receive(2, AppendEntries{Term: 1, Entries: testEntries(1, 1)})
	f.restart()
	require.Equal(t, []Term{1}, f.logTerms())
	require.Zero(t, f.journal.durable)
	f.receive(2, AppendEntries{Term: 1, PrevLogIndex: 1, PrevLogTerm: 1})
	require.Empty(t, f.take())
	f.sync()
	require.Equal(t, Index(1), f.journal.durable)
	require.Len(t, f.take(), 1)
}

// After a failed sync, the server exits without sending the messages that were waiting for it.
func TestServerExitsAfterFailedSync(t *testing.T) {
	f := boot(t, 1, 3)
	f.receive(2, RequestVote{Term: 2})
	f.Synced(f.env.disk.EndSync(node.ErrIO), node.ErrIO)
	require.ErrorIs(t, f.env.exit, node.ErrIO)
	require.Empty(t, f.take())
	require.Zero(t, f.env.disk.Syncs(), "a failed sync must not be retried")
}

func TestServerExitsAfterFailedWrite(t *testing.T) {
	f := boot(t, 1, 3)
	f.env.disk.Broken = node.ErrNoSpace
	f.receive(2, AppendEntries{Term: 1, Entries: testEntries(1, 1)})
	require.ErrorIs(t, f.env.exit, node.ErrNoSpace)
	require.Empty(t, f.take())
}

func TestServerExitsOnGapInJournal(t *testing.T) {
	f := boot(t, 1, 3)
	f.journal.saveEntries(7, testEntries(7, 1))
	f.restart()
	require.ErrorIs(t, f.env.exit, wal.ErrCorrupt)
}

// A batch that is too large for one journal record is written as multiple records.
func TestLargeBatchIsSplitIntoRecords(t *testing.T) {
	f := boot(t, 1, 1)
	f.elect()
	command := make([]byte, maxChunkBytes)
	for i := range 3 {
		f.receive(clientAddress, rsm.Request{Client: rsm.ClientID(i + 1), Sequence: 1, Command: command})
	}
	before := f.journal.wal.Appended()
	f.expire(FlushTimer)
	require.Equal(t, before+3, f.journal.wal.Appended())
	f.sync()
	require.Equal(t, Index(4), f.CommitIndex())
	f.crash()
	require.Equal(t, Index(4), f.LastIndex())
}
