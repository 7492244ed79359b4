package paxos

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Large commands trigger a snapshot before SnapshotSlots is reached, and reduce the number of
// slots that the log retains.
func TestLargeCommandsTriggerSnapshot(t *testing.T) {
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

// If a backlog that spans many snapshot intervals is chosen in one step, the server does not
// rewrite the backlog for each interval.
func TestBacklogIsNotRewrittenForEachSnapshotInterval(t *testing.T) {
	l := boot(t, 1, 3)
	l.server.config.SnapshotSlots = 10
	l.receive(2, Accept{b(1, 2), 1, slices.Repeat(requests(5), 205), 0, 0, 0})
	before := l.server.log.Appended()
	l.receive(2, Accept{b(1, 2), 206, requests(6), 205, 0, 0})
	at, _ := l.server.Snapshot()
	require.EqualValues(t, 200, at)
	require.Less(t, int(l.server.log.Appended()-before), 20, "the backlog must not be rewritten for each snapshot interval")
}
