package workloads

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/rsm"
)

// The pieces must concatenate to the full snapshot, and an unchanged piece must share its memory
// with the previous snapshot.
func TestSnapshotPiecesShareUnchangedData(t *testing.T) {
	inner := rsm.NewKeyValue()
	m := &InPieces{StateMachine: inner}
	for _, key := range []string{"a", "b", "c", "d", "e", "f"} {
		inner.Apply(rsm.Put(key, "a value that is rather long"))
	}
	before := m.SnapshotPieces()
	require.Greater(t, len(before), 2)
	assert.Equal(t, inner.Snapshot(), rsm.Pieces(before).Whole())
	inner.Apply(rsm.Put("f", "another value that is as long"[:27]))
	after := m.SnapshotPieces()
	assert.Same(t, &before[0][0], &after[0][0])
	assert.NotEqual(t, before, after)
}
