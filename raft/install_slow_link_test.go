package raft

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/consensus/blob"
)

// largeChunkLeader returns a leader that has just sent the first of multiple large chunks to server 3.
func largeChunkLeader(t *testing.T) *fixture {
	f := snapshotLeader(t, 0, 5)
	f.Server.config.SnapshotChunkBytes = smallChunkBytes + 1
	f.snapshot.encoded = blob.Of(make([]byte, 4*smallChunkBytes))
	f.startSnapshot(f.peer(3))
	return f
}

// sendsChunkAfter reports whether a heartbeat after the given delay sends a chunk to server 3.
func (f *fixture) sendsChunkAfter(delay time.Duration) bool {
	f.take()
	f.env.now += delay
	f.expire(HeartbeatTimer)
	return slices.ContainsFunc(f.take(), func(e envelope) bool { return e.to == 3 && is[InstallSnapshot](e.message) })
}

// respondToRound delivers server 3's response to a heartbeat of the given round.
func (f *fixture) respondToRound(round uint64) {
	f.receive(3, AppendEntriesReply{Term: 1, Success: true, Round: round})
}

// On a slow link, the heartbeats queue behind a chunk, so only a response to one of them shows that
// the chunk was lost.
func TestLargeChunkIsRetransmittedOnceHeartbeatPasses(t *testing.T) {
	f := largeChunkLeader(t)
	earlier := f.round
	require.False(t, f.sendsChunkAfter(2*time.Second))
	f.respondToRound(earlier)
	require.False(t, f.sendsChunkAfter(2*time.Second), "the response belongs to a heartbeat that preceded the chunk")
	f.respondToRound(f.round)
	require.False(t, f.sendsChunkAfter(f.config.HeartbeatInterval-1), "the responses may have been reordered")
	f.respondToRound(f.round)
	earlier = f.round
	require.True(t, f.sendsChunkAfter(1))
	require.False(t, f.sendsChunkAfter(2*time.Second), "the duplicate is in flight too")
	f.respondToRound(earlier)
	require.False(t, f.sendsChunkAfter(2*time.Second), "a heartbeat that preceded the duplicate must not cause another")
	require.True(t, f.sendsChunkAfter(-time.Minute), "a clock jump must not delay a retransmission")
	require.True(t, f.sendsChunkAfter(f.maxSilence()), "the heartbeats may all be lost")
}

func TestLostChunkIsRetransmittedPromptlyOnFastLink(t *testing.T) {
	for _, previous := range []time.Duration{0, time.Second} { // the previous chunk may have been lost too
		f := largeChunkLeader(t)
		f.peer(3).sending.previous = previous
		for range 2 {
			require.False(t, f.sendsChunkAfter(f.config.HeartbeatInterval))
			f.respondToRound(f.round)
		}
		require.True(t, f.sendsChunkAfter(f.config.HeartbeatInterval))
	}
}

func TestSilentPeerDoesNotPinOldSnapshot(t *testing.T) {
	for _, hasResponded := range []bool{false, true} {
		config := snapshotting(3, 0)
		config.SnapshotFileBytes, config.SnapshotChunkBytes = 16, smallChunkBytes+1
		f := bootConfig(t, 1, config)
		f.elect()
		f.snapshot.index, f.snapshot.encoded = 5, blob.Of(make([]byte, 4*smallChunkBytes))
		f.startSnapshot(f.peer(3))
		limit := config.ElectionTimeoutMin
		if hasResponded {
			f.receive(3, receivedBytes(config.SnapshotChunkBytes))
			limit = f.maxSilence()
		}
		f.snapshot.index = 10
		if hasResponded {
			require.True(t, f.sendsChunkAfter(time.Hour))
			require.EqualValues(t, 5, f.peer(3).sending.index, "a single timeout may be due to a clock jump")
		}
		require.False(t, f.sendsChunkAfter(limit-1))
		require.True(t, f.sendsChunkAfter(1))
		require.EqualValues(t, 10, f.peer(3).sending.index)
	}
}

// A peer that responds to a heartbeat but not to the first chunk has missed that chunk. Its transfer
// restarts with the latest snapshot, but only once.
func TestMissedSnapshotIsReplacedOnce(t *testing.T) {
	f := largeChunkLeader(t)
	first := f.snapshot.index
	for range 2 {
		f.snapshot.index++
		require.False(t, f.sendsChunkAfter(f.config.HeartbeatInterval))
		f.respondToRound(f.round)
		require.True(t, f.sendsChunkAfter(f.config.ElectionTimeoutMin))
		require.Equal(t, first+1, f.peer(3).sending.index)
	}
}
