package mq_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/mq"
)

// Changing a stored value should re-encode only two snapshot pieces: the header, and the run
// of adjacent values that contains it.
func TestSnapshotReusesUnchangedValues(t *testing.T) {
	m := mq.New()
	set := func(i int, value string) {
		m.Apply(mq.Encode(mq.SetValue{Name: fmt.Sprintf("%04d", i), Value: []byte(value)}))
	}
	for i := range 1000 {
		set(i, "first")
	}
	known := make(map[*byte]bool)
	count := func() (all, fresh int) {
		for _, p := range m.SnapshotPieces() {
			all++
			if !known[&p[0]] {
				known[&p[0]] = true
				fresh++
			}
		}
		return all, fresh
	}
	all, _ := count()
	require.Greater(t, all, 5)
	for _, change := range []func(){
		func() { set(500, "second") },
		func() { set(500, "") },
		func() { set(500, "third") },
	} {
		change()
		_, fresh := count()
		require.LessOrEqual(t, fresh, 3) // if the value is the first in its piece, the preceding piece may also change
		restored := mq.New()
		require.NoError(t, restored.Restore(m.Snapshot()))
		require.Equal(t, m.Hash(), restored.Hash())
	}
}

func TestLargeValueIsNotCopiedWhenNeighboursChange(t *testing.T) {
	const length = 1 << 20
	s := newService()
	s.must(t, mq.SetValue{Name: "m", Value: make([]byte, length)})
	copies := make(map[*byte]bool)
	for _, neighbour := range []string{"a", "z", "l", "n"} {
		s.must(t, mq.SetValue{Name: neighbour, Value: []byte("short")})
		for _, p := range s.SnapshotPieces() {
			if len(p) >= length {
				copies[&p[0]] = true
			}
		}
	}
	require.Len(t, copies, 1)
}
