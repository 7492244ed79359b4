package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// readingLeader returns the leader of three servers in term 1, optionally with its
// first entry committed.
func readingLeader(t *testing.T, mode ReadMode, committed bool) *fixture {
	config := paperConfig(3)
	config.Reads, config.CheckQuorum = mode, true
	f := bootConfig(t, 1, config)
	f.elect()
	if committed {
		f.receive(2, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 1})
		require.Equal(t, Index(1), f.CommitIndex())
	}
	f.take()
	return f
}

func (f *fixture) read(sequence uint64) {
	f.t.Helper()
	f.receive(clientAddress, rsm.Request{Client: 7, Sequence: sequence, Command: []byte("read"), ReadOnly: true})
}

// servedReads consumes the leader's pending messages. It returns the sequence numbers of the
// reads that were served, and the heartbeat rounds that were sent to server 2.
func (f *fixture) servedReads() (answered []uint64, rounds []uint64) {
	for _, e := range f.take() {
		switch m := e.message.(type) {
		case rsm.Reply:
			if m.Status == rsm.OK {
				answered = append(answered, m.Sequence)
			}
		case AppendEntries:
			if e.to == 2 {
				rounds = append(rounds, m.Round)
			}
		}
	}
	return answered, rounds
}

func (f *fixture) ack(from node.ID, round uint64) {
	f.t.Helper()
	f.receive(from, AppendEntriesReply{Term: 1, Success: true, Round: round, PrevLogIndex: f.LastIndex(), MatchIndex: f.LastIndex()})
}

// A read is served once a majority acknowledges a heartbeat round that started after the read
// arrived (dissertation §6.4).
func TestReadIndex(t *testing.T) {
	f := readingLeader(t, ReadIndex, true)
	last := f.LastIndex()
	f.read(1)
	f.read(2)
	f.expire(FlushTimer)
	answered, rounds := f.servedReads()
	require.Empty(t, answered)
	require.Len(t, rounds, 1, "reads that arrive together must share one round")
	f.ack(2, rounds[0]-1)
	answered, _ = f.servedReads()
	require.Empty(t, answered, "a round that started before the reads arrived must not confirm them")

	f.read(3)
	f.expire(FlushTimer)
	f.take()
	f.ack(3, rounds[0])
	answered, _ = f.servedReads()
	require.Equal(t, []uint64{1, 2}, answered, "read 3 arrived after the round started, and must wait")
	f.ack(3, rounds[0]+1)
	answered, _ = f.servedReads()
	require.Equal(t, []uint64{3}, answered)
	require.Equal(t, last, f.LastIndex(), "reads must not append to the log")
}

// A leader does not know the commit index until it has committed an entry from its own term.
func TestReadWaitsForCommitInCurrentTerm(t *testing.T) {
	for _, mode := range []ReadMode{ReadIndex, ReadLease} {
		f := readingLeader(t, mode, false)
		f.read(1)
		require.NotContains(t, f.env.timers, FlushTimer)
		f.ack(2, f.round)
		answered, _ := f.servedReads()
		require.Empty(t, answered)
		f.expire(FlushTimer)
		f.ack(2, f.round)
		answered, _ = f.servedReads()
		require.Equal(t, []uint64{1}, answered)
	}
}

func TestReadsPiggybackOnWrites(t *testing.T) {
	f := readingLeader(t, ReadIndex, true)
	f.read(1)
	f.receive(clientAddress, rsm.Request{Client: 8, Sequence: 1, Command: []byte("write")})
	f.receive(3, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 1})
	f.take()
	f.expire(FlushTimer)
	_, rounds := f.servedReads()
	require.Len(t, rounds, 1)
}

func TestSteppingDownRedirectsPendingReads(t *testing.T) {
	f := readingLeader(t, ReadIndex, true)
	f.read(1)
	f.receive(2, AppendEntries{Term: 2, PrevLogIndex: 1, PrevLogTerm: 1})
	require.Equal(t, []envelope{{clientAddress, rsm.Reply{Client: 7, Sequence: 1, Status: rsm.NotLeader, Leader: 2}}}, f.take())
}

func TestSingleServerReads(t *testing.T) {
	for _, mode := range []ReadMode{ReadIndex, ReadLease} {
		config := paperConfig(1)
		config.Reads, config.CheckQuorum = mode, true
		f := bootConfig(t, 1, config)
		f.elect()
		f.read(1)
		if _, pending := f.env.timers[FlushTimer]; pending {
			f.expire(FlushTimer)
		}
		answered, _ := f.servedReads()
		require.Equal(t, []uint64{1}, answered)
	}
}

// A lease runs from the start of a round that a majority has acknowledged. It lasts for the
// minimum election timeout, divided by the clock drift bound (dissertation §6.4.1).
func TestLeaseExpiryAndRenewal(t *testing.T) {
	f := readingLeader(t, ReadLease, true)
	f.config.ClockDriftBound = 1.5
	f.Server.config.ClockDriftBound = 1.5
	f.expire(HeartbeatTimer)
	began := f.env.now
	_, rounds := f.servedReads()
	f.env.now += 60 * time.Millisecond
	f.ack(2, rounds[0])

	answeredAt := func(after time.Duration, sequence uint64) bool {
		f.env.now = began + after
		f.take()
		f.read(sequence)
		answered, _ := f.servedReads()
		return len(answered) > 0
	}
	require.True(t, answeredAt(60*time.Millisecond, 1))
	require.True(t, answeredAt(99*time.Millisecond, 2))
	require.False(t, answeredAt(100*time.Millisecond, 3), "the lease must expire after 150 ms divided by the drift bound of 1.5")
	require.Contains(t, f.env.notes, any(MarkLeaseExpired))
	require.False(t, answeredAt(-time.Millisecond, 4), "the lease must not be used after the clock jumps backwards")

	f.env.now = began + time.Second
	f.expire(FlushTimer) // the pending reads start a new round
	_, rounds = f.servedReads()
	f.ack(2, rounds[0])
	answered, _ := f.servedReads()
	require.Equal(t, []uint64{3, 4}, answered)
	began += time.Second
	require.True(t, answeredAt(99*time.Millisecond, 5), "the new round must extend the lease")
}

// AppendEntries for writes also carry a round number, so a busy leader keeps its lease.
func TestWritesExtendLease(t *testing.T) {
	f := readingLeader(t, ReadLease, true)
	f.receive(3, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 1})
	f.env.now += time.Second
	f.request(8, 1)
	_, rounds := f.servedReads()
	f.ack(2, rounds[len(rounds)-1])
	f.take()
	f.read(1)
	answered, _ := f.servedReads()
	require.Equal(t, []uint64{1}, answered)
}

// A leader gives up its lease when it sends TimeoutNow, because the target may then win an
// election at any time.
func TestLeadershipTransferInvalidatesLease(t *testing.T) {
	f := readingLeader(t, ReadLease, true)
	f.expire(HeartbeatTimer)
	f.ack(2, f.round)
	f.receive(clientAddress, rsm.TransferLeadership{To: 2})
	f.take()
	f.read(1)
	answered, _ := f.servedReads()
	require.Empty(t, answered)
	f.expire(TransferTimer)
	f.read(2)
	answered, _ = f.servedReads()
	require.Empty(t, answered, "the lease must stay invalid, because TimeoutNow may still be in flight")
}
