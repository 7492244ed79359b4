package raft

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/blob"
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

// On a slow link, the heartbeats queue behind a chunk, so only a response to one of them shows that
// the chunk was lost.
func TestLargeChunkIsRetransmittedOnceHeartbeatPasses(t *testing.T) {
	f := largeChunkLeader(t)
	f.receive(3, matchedUpTo(0))
	require.False(t, f.sendsChunkAfter(2*time.Second), "the response belongs to a heartbeat that preceded the chunk")
	f.receive(3, matchedUpTo(0))
	require.False(t, f.sendsChunkAfter(f.config.HeartbeatInterval-1), "the responses may have been reordered")
	f.receive(3, matchedUpTo(0))
	require.True(t, f.sendsChunkAfter(1))
	require.False(t, f.sendsChunkAfter(2*time.Second), "the duplicate is in flight too")
	require.True(t, f.sendsChunkAfter(-time.Minute), "a clock jump must not delay a retransmission")
	require.True(t, f.sendsChunkAfter(f.maxSilence()), "the heartbeats may all be lost")
}

func TestLostChunkIsRetransmittedPromptlyOnFastLink(t *testing.T) {
	f := largeChunkLeader(t)
	for range 2 {
		require.False(t, f.sendsChunkAfter(f.config.HeartbeatInterval))
		f.receive(3, matchedUpTo(0))
	}
	require.True(t, f.sendsChunkAfter(f.config.HeartbeatInterval))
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
		require.False(t, f.sendsChunkAfter(limit-1))
		require.True(t, f.sendsChunkAfter(1))
		require.EqualValues(t, 10, f.peer(3).sending.index)
	}
}
