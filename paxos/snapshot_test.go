package paxos

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Long commands cause a snapshot before there are many slots, and fewer of them stay.
func TestSnapshotBytes(t *testing.T) {
	l := boot(t, 1, 3)
	length := len(requests(5)[0].Command)
	l.server.config.SnapshotBytes = 3 * length
	l.receive(2, Accept{b(1, 2), 1, requests(5, 6), 2, 0, 0})
	at, _ := l.server.Snapshot()
	require.Zero(t, at)
	l.receive(2, Accept{b(1, 2), 3, requests(5, 6, 7), 5, 0, 0})
	at, _ = l.server.Snapshot()
	require.EqualValues(t, 3, at)
	l.receive(2, Accept{b(1, 2), 6, requests(5), 6, 0, 0})
	at, _ = l.server.Snapshot()
	require.EqualValues(t, 6, at)
	require.EqualValues(t, 4, l.server.First())
}

// A backlog that is chosen at once is not written again for each snapshot in it.
func TestBacklogTakesOneSnapshot(t *testing.T) {
	l := boot(t, 1, 3)
	l.server.config.SnapshotSlots = 10
	l.receive(2, Accept{b(1, 2), 1, slices.Repeat(requests(5), 205), 0, 0, 0})
	before := l.server.log.Appended()
	l.receive(2, Accept{b(1, 2), 206, requests(6), 205, 0, 0})
	at, _ := l.server.Snapshot()
	require.EqualValues(t, 200, at)
	require.Less(t, int(l.server.log.Appended()-before), 20, "records")
}
