package paxos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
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
