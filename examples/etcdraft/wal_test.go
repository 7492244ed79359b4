package etcdraft

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// A crash can truncate a write at any byte, or leave garbage in its place.
func TestTornFrames(t *testing.T) {
	first := appendFrame(nil, []byte("first"))
	both := appendFrame(slices.Clone(first), []byte("second"))
	require.Equal(t, [][]byte{[]byte("first"), []byte("second")}, readFrames(both))
	for i := len(first); i < len(both); i++ {
		changed := slices.Clone(both)
		changed[i]++
		zeroed := append(slices.Clone(both[:i]), make([]byte, len(both)-i)...)
		for _, torn := range [][]byte{both[:i], changed, zeroed} {
			require.Equal(t, [][]byte{[]byte("first")}, readFrames(torn), "byte %d", i)
		}
	}
}

func FuzzReadFrames(f *testing.F) {
	f.Add(appendFrame(appendFrame(nil, nil), []byte("record")))
	f.Fuzz(func(t *testing.T, content []byte) {
		var again []byte
		for _, record := range readFrames(content) {
			again = appendFrame(again, record)
		}
		require.Equal(t, string(content[:len(again)]), string(again))
	})
}
