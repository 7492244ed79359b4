package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// early starts server 2 with a log that ends at index 1 in term 1. It also returns the
// messages with the entries from index 2 on from the leader, server 1. As in saved traces,
// SkipProbes is disabled.
func early(t *testing.T) (*fixture, []AppendEntries) {
	f := bootWith(t, 2, 3, 1)
	f.Server.config.SkipProbes = false
	f.receive(1, AppendEntries{Term: 1, Entries: []Entry{testEntry(1, 1)}})
	f.sync()
	f.take()
	var messages []AppendEntries
	for i := Index(2); i <= 6; i++ {
		messages = append(messages, AppendEntries{Term: 1, PrevLogIndex: i - 1, PrevLogTerm: 1, Entries: []Entry{testEntry(i, 1)}, LeaderCommit: i - 1})
	}
	return f, messages
}

// replies returns the answers sent to the leader.
func (f *fixture) replies() (replies []AppendEntriesReply) {
	f.sync()
	for _, e := range f.take() {
		if r, ok := e.message.(AppendEntriesReply); ok {
			replies = append(replies, r)
		}
	}
	return replies
}

func TestEarlyMessagesWaitForThoseBeforeThem(t *testing.T) {
	for _, order := range [][]int{{0, 1, 2}, {1, 0, 2}, {1, 2, 0}, {2, 1, 0}, {2, 0, 1}, {0, 2, 1}} {
		f, messages := early(t)
		matched := Index(0)
		for _, i := range order {
			f.receive(1, messages[i])
			for _, r := range f.replies() {
				require.True(t, r.Success, "%v", order)
				require.Equal(t, r.PrevLogIndex+1, r.MatchIndex)
				matched = max(matched, r.MatchIndex)
			}
		}
		require.Equal(t, Index(4), matched, "%v", order)
		require.Equal(t, Index(4), f.LastIndex())
		require.Equal(t, Index(3), f.CommitIndex())
		require.Empty(t, f.early)
	}
}

// Under load, many messages overtake a slow one. That is no loss, up to a limit.
func TestBurstOfEarlyMessages(t *testing.T) {
	f, _ := early(t)
	for i := Index(3); i <= maxEarly+3; i++ {
		require.Empty(t, f.replies())
		f.receive(1, AppendEntries{Term: 1, PrevLogIndex: i - 1, PrevLogTerm: 1, Entries: []Entry{testEntry(i, 1)}})
	}
	require.Equal(t, []AppendEntriesReply{{Term: 1, PrevLogIndex: maxEarly + 2, ConflictIndex: 2}}, f.replies())
}

func TestGapIsReportedPromptly(t *testing.T) {
	f, messages := early(t)
	f.Server.config.SkipProbes = true
	for i := range messages {
		messages[i].LeaderCommit = 0
	}
	f.receive(1, messages[1])
	require.Empty(t, f.replies(), "the first gap may be due to reordering")
	f.env.now += 26 * time.Millisecond
	f.receive(1, messages[2])
	require.Equal(t, []AppendEntriesReply{{Term: 1, PrevLogIndex: 3, ConflictIndex: 2, LastMissing: 2}}, f.replies())
	f.receive(1, messages[0])
	require.Equal(t, Index(4), f.LastIndex(), "the rejected message was buffered too")
	f.replies()

	f.env.now += 6 * time.Millisecond
	f.receive(1, messages[4])
	require.Equal(t, []AppendEntriesReply{{Term: 1, PrevLogIndex: 5, ConflictIndex: 5, LastMissing: 5}}, f.replies(), "the network loses messages")
}

func TestLastingGapIsALoss(t *testing.T) {
	f, messages := early(t)
	f.receive(1, messages[1])
	f.receive(1, messages[2])
	require.Empty(t, f.replies())
	f.env.now += 6 * time.Millisecond
	f.receive(1, messages[3])
	require.Equal(t, []AppendEntriesReply{{Term: 1, PrevLogIndex: 4, ConflictIndex: 2}}, f.replies())
	f.receive(1, messages[0]) // sent again
	require.Len(t, f.replies(), 3)
	require.Equal(t, Index(4), f.LastIndex())
}

// A message is rejected at once unless the only problem is a gap in the log of the
// current leader's term.
func TestEarlyMessagesThatAreRefused(t *testing.T) {
	tests := []struct {
		name   string
		change func(f *fixture, m *AppendEntries)
	}{
		{"a heartbeat", func(_ *fixture, m *AppendEntries) { m.Entries = nil }},
		{"a follower that was out of touch", func(f *fixture, _ *AppendEntries) { f.leader = 0 }},
		{"the leader of a later term", func(_ *fixture, m *AppendEntries) { m.Term = 2 }},
		{"a follower that has lost entries", func(f *fixture, _ *AppendEntries) { f.loss = loss{index: 9, term: 1} }},
		{"a log that is not empty, but of an earlier term", func(f *fixture, m *AppendEntries) {
			m.Term, m.PrevLogTerm = 2, 2
			f.receive(1, AppendEntries{Term: 2, PrevLogIndex: 1, PrevLogTerm: 1})
			f.replies()
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f, messages := early(t)
			test.change(f, &messages[1])
			f.receive(1, messages[1])
			replies := f.replies()
			require.Len(t, replies, 1)
			require.False(t, replies[0].Success)
		})
	}
}

// An early message is dropped when its term is over.
func TestEarlyMessagesOfAnEarlierTerm(t *testing.T) {
	f, messages := early(t)
	f.receive(1, messages[1])
	f.receive(1, messages[2])
	f.receive(node.ID(3), AppendEntries{Term: 2, PrevLogIndex: 1, PrevLogTerm: 1, Entries: []Entry{testEntry(7, 2)}})
	require.Equal(t, []AppendEntriesReply{{Term: 2, PrevLogIndex: 1, Success: true, MatchIndex: 2}}, f.replies())
	f.receive(node.ID(3), AppendEntries{Term: 2, PrevLogIndex: 3, PrevLogTerm: 2, Entries: []Entry{testEntry(9, 2)}})
	require.Empty(t, f.replies(), "there is room for it")
}

func TestMissingCommittedEntryIsALoss(t *testing.T) {
	f, messages := early(t)
	f.Server.config.SkipProbes = true
	messages[1].LeaderCommit = 2
	f.receive(1, messages[1])
	require.Equal(t, []AppendEntriesReply{{Term: 1, PrevLogIndex: 2, ConflictIndex: 2, LastMissing: 2}}, f.replies())
}

func TestReorderingIsNotALoss(t *testing.T) {
	f, _ := early(t)
	f.Server.config.SkipProbes = true
	const last = 200
	for i := Index(last); i >= 2; i-- {
		f.env.now += f.config.HeartbeatInterval / 2 / last
		f.receive(1, AppendEntries{Term: 1, PrevLogIndex: i - 1, PrevLogTerm: 1, Entries: []Entry{testEntry(i, 1)}})
	}
	for _, reply := range f.replies() {
		require.True(t, reply.Success)
	}
	require.Equal(t, Index(last), f.LastIndex())
}

func TestOnlyMissingEntriesAreResent(t *testing.T) {
	leader := newLeader(t)
	leader.receive(2, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 1})
	for i := range uint64(9) { // entries 2 to 10
		leader.request(1, i+1)
	}
	leader.take()
	original := leader.reads.round
	resent := func(round uint64, prev, lastMissing Index) (indexes []Index) {
		leader.receive(2, AppendEntriesReply{Term: 1, Round: round, PrevLogIndex: prev, ConflictIndex: 2, LastMissing: lastMissing})
		for _, e := range leader.take() {
			m := e.message.(AppendEntries)
			for i := range Index(len(m.Entries)) {
				indexes = append(indexes, m.PrevLogIndex+1+i)
			}
		}
		require.Equal(t, Index(1), leader.peer(2).matchIndex, "a rejection acknowledges nothing")
		return indexes
	}
	require.Equal(t, []Index{2, 3}, resent(original, 4, 3))
	require.Empty(t, resent(original, 5, 3), "the retransmission is in flight")
	require.Equal(t, []Index{6, 7}, resent(original, 7, 7), "another gap")
	require.Equal(t, []Index{2, 3}, resent(leader.reads.round, 10, 3), "the retransmission was lost")
	require.Len(t, resent(leader.reads.round, 10, 0), 9, "a follower that does not buffer, or runs an older release")
}

func TestCommittedEntriesAreNotRequestedAgain(t *testing.T) {
	for skipProbes, want := range map[bool]Index{true: 4, false: 1} {
		f := bootWith(t, 2, 3, 1, 1, 1, 1, 1, 1)
		f.Server.config.SkipProbes = skipProbes
		f.receive(1, AppendEntries{Term: 1, PrevLogIndex: 5, PrevLogTerm: 1, LeaderCommit: 3})
		f.replies()
		f.receive(3, AppendEntries{Term: 2, PrevLogIndex: 5, PrevLogTerm: 2})
		require.Equal(t, []AppendEntriesReply{{Term: 2, PrevLogIndex: 5, ConflictIndex: want}}, f.replies())
	}
}

// Filling the gap cannot help if it starts among the entries that the follower has acknowledged.
func TestGapAmongAcknowledgedEntriesIsALoss(t *testing.T) {
	leader := newLeader(t)
	for i := range uint64(5) { // entries 2 to 6
		leader.request(1, i+1)
	}
	leader.receive(2, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 3})
	rejection := AppendEntriesReply{Term: 1, PrevLogIndex: 5, ConflictIndex: 3, LastMissing: 5, Round: leader.peer(2).matchRound}
	leader.receive(2, rejection)
	require.Equal(t, Index(3), leader.peer(2).matchIndex, "the rejection may predate the acknowledgement")
	rejection.Round++
	leader.receive(2, rejection)
	require.Less(t, leader.peer(2).matchIndex, Index(3))
}
