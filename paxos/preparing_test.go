package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// A server that takes over from the leader prepares a ballot, and learns meanwhile that
// it is the only remaining member. Its own promise is then enough, and no other answer
// will arrive. (The swarm found this: the Prepare was lost, and the server prepared
// forever.)
func TestMembersLeaveWhileAServerPrepares(t *testing.T) {
	l := boot(t, 1, 3)
	l.config.Window = 2
	l.config.PromiseFirst = false // so it still listens to the old leader
	l.start()
	l.sync()
	l.receive(2, Accept{Ballot: b(1, 2), First: 1, Requests: []rsm.Request{membershipRequest(7, []node.ID{1}), {}}})
	l.receive(2, HandOver{Ballot: b(1, 2)})
	l.receive(2, Heartbeat{Ballot: b(1, 2), Chosen: 2})
	require.Equal(t, []node.ID{1}, l.server.memberships[0].Servers)
	_, leads := l.server.Leads()
	require.False(t, leads)
	l.expire(HeartbeatTimer)
	_, leads = l.server.Leads()
	require.True(t, leads)
}

// A promise from an acceptor that is ahead doesn't count until the server has learned
// the chosen values that the acceptor knows. By then, the server may already be the
// leader. It must still propose the reported values. (The swarm found this: another
// value was proposed instead of an accepted one.)
func TestPromiseThatCountsLater(t *testing.T) {
	l := boot(t, 1, 3)
	l.config.Window = 2
	l.start()
	l.sync()
	l.receive(2, Accept{Ballot: b(1, 2), First: 1, Requests: []rsm.Request{membershipRequest(7, []node.ID{1, 4})}})
	l.receive(2, Heartbeat{Ballot: b(1, 2), Chosen: 1}) // servers 1 and 4 are the members from slot 3 on
	l.expire(LeaderTimer)
	ballot := l.server.ballot
	l.receive(4, Promise{Ballot: ballot, Chosen: 2, Accepted: []Proposal{{3, b(1, 2), request(9)}}})
	l.receive(2, Promise{Ballot: ballot, Chosen: 1, Accepted: []Proposal{{2, b(1, 2), request(8)}}})
	_, leads := l.server.Leads()
	require.True(t, leads)
	l.receive(1001, request(5))
	l.expire(FlushTimer)
	l.receive(2, Accepted{Ballot: ballot, First: 2, Last: 2})
	require.Equal(t, Slot(2), l.server.Chosen())
	l.expire(FlushTimer)
	require.Equal(t, request(9), l.server.At(3).Request)
}

// An acceptor may have learned a value chosen in a ballot that it never promised. An
// old leader's proposal must not replace it. (The swarm found this: after a restart,
// the acceptor considered the old proposal chosen.)
func TestOldProposalDoesNotReplaceWhatIsChosen(t *testing.T) {
	l := boot(t, 1, 3)
	l.receive(2, Heartbeat{Ballot: b(1, 2)})
	l.receive(3, CatchUp{First: 1, Requests: requests(5, 6), Chosen: 2})
	l.receive(2, Accept{Ballot: b(1, 2), First: 2, Requests: requests(7, 8)})
	for range 2 {
		require.Equal(t, Slot(2), l.server.Chosen())
		require.Equal(t, request(6), l.server.At(2).Request)
		require.Equal(t, request(8), l.server.At(3).Request)
		l.restart()
	}
}

// A server that is preparing keeps client requests until it is the leader, but not if
// it has prepared for too long. (The swarm found this: a server returned after 33
// seconds and executed old requests for which no client waited.)
func TestWhoPreparesInVainTurnsClientsAway(t *testing.T) {
	l := boot(t, 1, 3)
	l.receive(1001, request(7)) // there has never been a leader
	l.expect("2 Prepare(1.1 from 1)", "3 Prepare(1.1 from 1)")
	for range int(l.config.LeaderTimeoutMax / l.config.HeartbeatInterval) {
		l.expire(HeartbeatTimer)
		l.expect("2 Prepare(1.1 from 1)", "3 Prepare(1.1 from 1)")
	}
	l.receive(1002, request(8))
	l.expect()
	l.expire(HeartbeatTimer)
	l.expect("1001 Reply(client=7 sequence=1 not leader leader=0, 0 bytes)", "1002 Reply(client=8 sequence=1 not leader leader=0, 0 bytes)", "2 Prepare(1.1 from 1)", "3 Prepare(1.1 from 1)")
	l.receive(1003, request(9))
	l.expect("1003 Reply(client=9 sequence=1 not leader leader=0, 0 bytes)")

	l.receive(2, Promise{Ballot: b(1, 1)})
	_, leads := l.server.Leads()
	require.True(t, leads)
	require.Zero(t, l.server.Last())
	l.receive(1001, request(7)) // repeated by the client
	l.expire(FlushTimer)
	require.Equal(t, request(7), l.server.At(1).Request)
	require.Equal(t, Slot(1), l.server.Last())
}
