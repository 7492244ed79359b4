package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/consensus/blob"
)

func TestOnlySlowChunkThatOutlastsTermShrinksChunks(t *testing.T) {
	const full = 16 * smallChunkBytes
	for name, test := range map[string]struct {
		delay     time.Duration
		stepsDown bool
		want      int
	}{
		"slow, and the term ends":      {time.Second, true, full / 4},
		"fast, and the term ends":      {time.Millisecond, true, full},
		"slow, but the term continues": {time.Second, false, full},
	} {
		f := snapshotLeader(t, 0, 5)
		f.Server.config.SnapshotChunkBytes = full
		f.snapshot.encoded = blob.Of(make([]byte, 4*full))
		f.startSnapshot(f.peer(3))
		f.env.now += test.delay
		if test.stepsDown {
			f.becomeFollower(f.currentTerm)
		}
		f.receive(3, receivedBytes(full))
		f.receive(3, receivedBytes(full)) // a duplicate
		if test.stepsDown {
			f.elect()
		}
		require.Equal(t, test.want, f.chunkBytes(f.peer(3)), name)
		require.Equal(t, full, f.chunkBytes(f.peer(2)), name)
	}
}
