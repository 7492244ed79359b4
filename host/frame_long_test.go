package host

import (
	"bytes"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/rsm"
)

// Reading a large message must not allocate extra copies of it, and reading the next message
// must not overwrite the first.
func TestLongFramesAreNotCopied(t *testing.T) {
	testflags.OnlySlow(t)
	const length = 8 << 20
	types, err := newMessageTypes(Config{})
	require.NoError(t, err)
	var connection bytes.Buffer
	w := types.newFrameWriter(&connection, 1, 2)
	for i := range byte(2) {
		require.NoError(t, w.write(rsm.Request{Command: bytes.Repeat([]byte{i}, length)}))
	}
	require.NoError(t, w.Flush())

	r := types.newFrameReader(&connection)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	first, err := r.read()
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(3*length))
	_, err = r.read()
	require.NoError(t, err)
	require.Equal(t, length, bytes.Count(first.message.(rsm.Request).Command, []byte{0}))
}
