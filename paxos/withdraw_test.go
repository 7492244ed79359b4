package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// bootPromisingLast starts S1 without PromiseFirst.
func bootPromisingLast(t *testing.T, servers int) *fixture {
	l := boot(t, 1, servers)
	l.config.PromiseFirst = false
	l.restart()
	return l
}

// Without PromiseFirst, a proposer may reuse a ballot after a restart, but only if it has not yet
// promised that ballot itself, and so cannot have proposed anything in it.
func TestUnpromisedBallotIsReused(t *testing.T) {
	l := bootPromisingLast(t, 3)
	l.expire(LeaderTimer)
	l.expect("2 Prepare(1.1 from 1)", "3 Prepare(1.1 from 1)")
	require.NotContains(t, l.timers, LeaderTimer, "the ballot must have no timeout")

	l.expire(HeartbeatTimer)
	l.expect("2 Prepare(1.1 from 1)", "3 Prepare(1.1 from 1)")

	l.restart() // nothing was proposed in that ballot
	l.expire(LeaderTimer)
	l.expect("2 Prepare(1.1 from 1)", "3 Prepare(1.1 from 1)")
	l.receive(2, Promise{Ballot: b(1, 1)})
	l.restart()
	l.expire(LeaderTimer)
	l.expect("2 Prepare(2.1 from 1)", "3 Prepare(2.1 from 1)")
}

// Without PromiseFirst, a proposer does not promise its own ballot until that promise would complete
// a quorum.
func TestProposerPromisesOwnBallotLast(t *testing.T) {
	l := bootPromisingLast(t, 5)
	l.receive(3, Heartbeat{Ballot: b(1, 3)})
	l.expire(LeaderTimer)
	require.Equal(t, b(1, 3), l.server.Promised())
	l.receive(2, Promise{Ballot: b(2, 1)})
	require.Equal(t, b(1, 3), l.server.Promised(), "the proposer must not promise until its own promise would complete a quorum")
	delete(l.timers, LeaderTimer)
	l.sent = nil
	l.server.Receive(4, Promise{Ballot: b(2, 1)})
	require.Equal(t, b(2, 1), l.server.Promised())
	l.expect() // the promise is not durable yet
	l.sync()
	_, leads := l.server.Leads()
	require.True(t, leads)
}

// A proposer that learns that the leader is still alive withdraws, even though its own ballot is
// higher.
func TestProposerYieldsToLiveLeader(t *testing.T) {
	for name, m := range map[string]node.Message{
		"heartbeat": Heartbeat{Ballot: b(1, 3)},
		"accept":    Accept{Ballot: b(1, 3), First: 1, Requests: requests(7)},
		"nack":      Nack{Ballot: b(2, 1), Promised: b(1, 3)},
	} {
		t.Run(name, func(t *testing.T) {
			l := bootPromisingLast(t, 3)
			l.receive(3, Heartbeat{Ballot: b(1, 3)})
			l.expire(LeaderTimer)
			l.receive(3, m)
			require.Equal(t, follower, l.server.role)
			require.Equal(t, node.ID(3), l.server.expected)
			require.Equal(t, b(1, 3), l.server.Promised())
		})
	}
}
