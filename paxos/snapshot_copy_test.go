package paxos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// offer delivers the first chunk of a snapshot of the given slot, and reports whether the server is then
// copying that snapshot.
func (l *fixture) offer(from node.ID, at Slot) bool {
	l.receive(from, SnapshotChunk{At: at, Data: []byte("head"), Total: 100})
	return l.server.incoming.at == at
}

func TestEachChunkRenewsSourceTimeout(t *testing.T) {
	l := boot(t, 1, 3)
	limit := sourceTimeouts * l.config.LeaderTimeoutMax
	require.True(t, l.offer(2, 20))
	l.clock += limit
	require.False(t, l.offer(3, 30))
	l.receive(2, SnapshotChunk{At: 20, Offset: 4, Data: []byte("more"), Total: 100})
	l.clock += limit
	l.offer(2, 20) // a duplicate is not progress
	require.False(t, l.offer(3, 30))
	l.clock++
	require.True(t, l.offer(3, 30))
}

func TestBackwardClockJumpEndsWaitForSource(t *testing.T) {
	l := boot(t, 1, 3)
	l.clock += time.Hour
	l.offer(2, 20)
	l.clock -= time.Minute
	require.True(t, l.offer(3, 30))
}

// Snapshots of the same slot can differ in size.
func TestSourceTimeoutAppliesToSnapshotOfAnotherSize(t *testing.T) {
	l := boot(t, 1, 3)
	l.offer(2, 20)
	l.receive(3, SnapshotChunk{At: 20, Data: []byte("head"), Total: 101})
	require.Equal(t, 100, l.server.incoming.total)
}

// A promise shows that the proposer is behind, while it waits for the source of a partial copy.
func TestRemovedProposerDoesNotLeadWhileItWaitsForSource(t *testing.T) {
	l := boot(t, 1, 5)
	l.receive(2, CatchUp{First: 1, Requests: []rsm.Request{membershipRequest(1, []node.ID{2, 3})}, Chosen: 1})
	l.offer(3, 3000)
	l.expire(CatchUpTimer)
	l.expire(LeaderTimer)
	require.Equal(t, preparing, l.server.role)
	ballot := l.server.ballot
	l.receive(2, Promise{Ballot: ballot, Chosen: 3000})
	l.receive(4, Promise{Ballot: ballot, Chosen: 1})
	l.receive(5, Promise{Ballot: ballot, Chosen: 1})
	_, leads := l.server.Leads()
	require.False(t, leads)
}

// Two spellings of a name can have the same length, and a mixture of them would belong to another cluster.
func TestClusterNameComesFromOneSource(t *testing.T) {
	const first, other = "\x04NAME state", "\x04name state"
	chunk := func(snapshot string, offset, end int) SnapshotChunk {
		return SnapshotChunk{At: 20, Offset: offset, Data: []byte(snapshot[offset:end]), Total: 100}
	}
	for _, offset := range []int{0, 3} {
		l := boot(t, 1, 3)
		l.receive(2, chunk(first, 0, 3))
		l.receive(3, chunk(other, offset, 8))
		require.Equal(t, 3, l.server.incoming.Len())
		l.receive(2, chunk(first, 3, 5))
		l.receive(3, chunk(other, offset, 8))
		require.Equal(t, first[:8], string(l.server.incoming.List().Whole()))
	}
}

// A new server also requests chunks from the leader, whose chunks may end at other offsets.
func TestOverlappingChunkFromSecondSourcePromptsNoRequest(t *testing.T) {
	l := boot(t, 1, 3)
	receive := func(from node.ID, offset int, data string) {
		l.receive(from, SnapshotChunk{At: 20, Offset: offset, Data: []byte(data), Total: 100})
		require.Equal(t, offset+len(data), l.server.incoming.Len())
	}
	receive(2, 0, "\x03one")
	receive(2, 4, "ab")
	receive(3, 4, "abcd")
	require.Equal(t, node.ID(2), l.server.asked)
	receive(2, 6, "cdef")
	receive(3, 10, "g")
	require.Equal(t, node.ID(3), l.server.asked, "a source whose chunk arrives first takes over")
}
