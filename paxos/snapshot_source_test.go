package paxos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// timeOutRequest ends any catch-up request and its retry, without advancing the clock.
func (l *fixture) timeOutRequest() {
	for l.server.catchingUp {
		l.server.Timeout(CatchUpTimer)
	}
}

// offer delivers the first chunk of a snapshot of the given slot, once any request has timed out.
// It reports whether the server is then copying that snapshot.
func (l *fixture) offer(from node.ID, at Slot) bool {
	l.timeOutRequest()
	l.receive(from, SnapshotChunk{At: at, Data: []byte("head"), Total: 100})
	return l.server.incoming.at == at
}

func TestSourceTimeoutDoublesUpToItsLimit(t *testing.T) {
	l := boot(t, 1, 3)
	require.True(t, l.offer(2, 20))
	require.True(t, l.offer(3, 30), "the first change of source needs no additional wait")
	l.receive(2, SnapshotChunk{At: 20, Offset: 4, Data: []byte("late"), Total: 100})

	next := node.ID(2)
	for _, timeouts := range []time.Duration{2, 4, 8, 16, 32, 64, 100, 100} {
		l.clock += timeouts*l.config.LeaderTimeoutMax - 1
		require.False(t, l.offer(next, Slot(10*next)), "before %d timeouts", timeouts)
		l.clock++
		require.True(t, l.offer(next, Slot(10*next)), "after %d timeouts", timeouts)
		next = 5 - next
	}
}

// Another server would respond to the request with the first chunk of its own snapshot.
func TestOnlySourceIsAskedUntilItTimesOut(t *testing.T) {
	l := boot(t, 1, 3)
	l.offer(2, 20)
	l.offer(3, 30)
	l.receive(2, SnapshotChunk{At: 20, Offset: 4, Data: []byte("late"), Total: 100})
	ask := func(ahead node.ID) {
		l.timeOutRequest()
		l.sent = nil
		l.receive(ahead, Known{Chosen: 30})
	}
	ask(2)
	l.expect()
	ask(3)
	l.expect("3 SnapshotRequest(at 30 from 4)")

	l.clock += l.config.LeaderTimeoutMax
	l.receive(3, SnapshotChunk{At: 30, Offset: 4, Data: []byte("more"), Total: 100})
	l.clock += l.config.LeaderTimeoutMax
	ask(2)
	l.expect() // the second chunk has restarted the timeout
	l.clock += l.config.LeaderTimeoutMax
	ask(2)
	l.expect("2 SnapshotRequest(at 30 from 8)")
}

func TestCrashedSourcesLimitSourceTimeout(t *testing.T) {
	l := boot(t, 1, 3)
	for i := range 10 {
		next := node.ID(2 + i%2)
		require.True(t, l.offer(next, Slot(10*next)))
		l.clock += maxFastSourceTimeouts * l.config.LeaderTimeoutMax
	}
}

func TestLeaderPromptsRetryWithFastSource(t *testing.T) {
	l := boot(t, 1, 3)
	l.offer(2, 20)
	l.offer(3, 30)
	l.timeOutRequest()
	l.sent = nil
	l.receive(2, Known{Chosen: 30})
	l.expect("3 SnapshotRequest(at 30 from 4)")
}

// The source may have restarted, in which case it has only its newest snapshot.
func TestSourceMayReplaceItsSnapshot(t *testing.T) {
	l := boot(t, 1, 3)
	l.offer(2, 20)
	l.offer(3, 30)
	require.True(t, l.offer(3, 40))
	l.clock += 2 * l.config.LeaderTimeoutMax
	require.True(t, l.offer(2, 20), "the timeout must not have grown")
}

func TestBackwardClockJumpEndsWaitForSource(t *testing.T) {
	l := boot(t, 1, 3)
	l.clock += time.Hour
	l.offer(2, 20)
	l.offer(3, 30)
	l.clock -= time.Minute
	require.True(t, l.offer(2, 20))
}

func TestCompleteCopyResetsSourceTimeout(t *testing.T) {
	l := boot(t, 1, 3)
	whole := snapshotOf(t, l.config, requests(1, 2, 3))
	l.offer(2, 20)
	l.offer(3, 30)
	l.receive(3, whole)
	require.EqualValues(t, 3, l.server.Chosen())

	require.True(t, l.offer(2, 20))
	require.True(t, l.offer(3, 30))
}

// A promise shows that the proposer is behind, while it waits for the source of a partial copy.
func TestRemovedProposerDoesNotLeadWhileItWaitsForSource(t *testing.T) {
	l := boot(t, 1, 5)
	l.receive(2, CatchUp{First: 1, Requests: []rsm.Request{membershipRequest(1, []node.ID{2, 3})}, Chosen: 1})
	l.offer(2, 2000)
	l.offer(3, 3000)
	l.receive(2, SnapshotChunk{At: 2000, Offset: 4, Data: []byte("late"), Total: 100}) // so that retries are rare
	l.timeOutRequest()
	l.expire(LeaderTimer)
	require.Equal(t, preparing, l.server.role)
	ballot := l.server.ballot
	l.receive(2, Promise{Ballot: ballot, Chosen: 3000})
	l.receive(4, Promise{Ballot: ballot, Chosen: 1})
	l.receive(5, Promise{Ballot: ballot, Chosen: 1})
	_, leads := l.server.Leads()
	require.False(t, leads)
}

// Snapshots of the same slot can differ in size.
func TestSourceTimeoutAppliesToSnapshotOfAnotherSize(t *testing.T) {
	l := boot(t, 1, 3)
	l.offer(2, 20)
	l.timeOutRequest()
	l.receive(3, SnapshotChunk{At: 20, Data: []byte("head"), Total: 101})
	l.offer(2, 20)
	require.Equal(t, 101, l.server.incoming.total)
}

func TestSlowSourceIsRetriedOnlyOccasionally(t *testing.T) {
	l := boot(t, 1, 3)
	l.offer(2, 20)
	l.offer(3, 30)
	l.receive(2, SnapshotChunk{At: 20, Offset: 4, Data: []byte("late"), Total: 100})
	for _, next := range []node.ID{2, 3, 2, 3} { // until the timeout exceeds the interval between retries
		l.clock += time.Hour
		require.True(t, l.offer(next, Slot(10*next)))
	}
	l.timeOutRequest()
	l.sent = nil

	l.clock += slowRetryTimeouts*l.config.LeaderTimeoutMax - 1
	l.receive(2, Known{Chosen: 30})
	l.expect()
	l.clock++
	l.receive(2, Known{Chosen: 30})
	l.expect("3 SnapshotRequest(at 30 from 4)")
}
