package mq_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
)

// A large message must be written to a snapshot only once, even if its state or the
// neighbouring messages change.
func TestLargeMessagesAreSeparateSnapshotPieces(t *testing.T) {
	testflags.OnlySlow(t)
	s := newService()
	s.must(t, mq.DeclareQueue{Queue: "q"}, mq.DeclareLog{Log: "l"})
	short := s.Snapshot()
	short[0] |= 0x80
	require.Error(t, mq.New().Restore(short), "Restore must reject the large-message flag if there are no large messages")

	long := make([]byte, 100<<10)
	s.must(t,
		mq.Publish{Key: "q", Messages: [][]byte{{1}, long, {2}, long}},
		mq.Append{Log: "l", Records: []mq.Record{{Key: "k", Body: long}, {Body: []byte{3}}}})
	written := map[*byte]bool{}
	write := func() (bytes int) {
		for _, piece := range s.SnapshotPieces() {
			if len(piece) > 0 && !written[&piece[0]] {
				written[&piece[0]] = true
				bytes += len(piece)
			}
		}
		return bytes
	}
	require.Greater(t, write(), 3*len(long))
	s.receive(t, 1, "q", 2)
	s.must(t, mq.Append{Log: "l", Records: []mq.Record{{Body: []byte{4}}}})
	require.Less(t, write(), 1000)

	restored := mq.New()
	require.NoError(t, restored.Restore(s.Snapshot()))
	require.Equal(t, s.Dump(), restored.Dump())
	require.Equal(t, s.Hash(), restored.Hash())
	require.Equal(t, s.Snapshot(), restored.Snapshot())
}
