package paxos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// redirected returns the text of the reply with which a follower redirects a client to leader.
func redirected(client rsm.ClientID, leader node.ID) string {
	return rsm.Reply{Client: client, Sequence: 1, Status: rsm.NotLeader, Leader: leader}.String()
}

// The leader timer is reset by a new Prepare, and by an Accept or Heartbeat in the current
// ballot, but not by stale or duplicate Prepares or other messages.
func TestMessagesThatResetLeaderTimer(t *testing.T) {
	for name, test := range map[string]struct {
		m     node.Message
		moved bool
	}{
		"heartbeat":           {Heartbeat{Ballot: b(2, 3), Chosen: 0}, true},
		"accept":              {Accept{b(2, 3), 1, requests(5), 0, 0, 0}, true},
		"new prepare":         {Prepare{Ballot: b(3, 3), First: 1}, true},
		"repeated prepare":    {Prepare{Ballot: b(2, 3), First: 1}, false},
		"stale prepare":       {Prepare{Ballot: b(1, 3), First: 1}, false},
		"stale accept":        {Accept{b(1, 3), 1, requests(5), 0, 0, 0}, false},
		"stale heartbeat":     {Heartbeat{Ballot: b(1, 3), Chosen: 0}, false},
		"request to catch up": {CatchUpRequest{1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := boot(t, 1, 3)
			l.receive(3, Prepare{Ballot: b(2, 3), First: 1})
			l.timers[LeaderTimer] = 1
			l.receive(3, test.m)
			require.Equal(t, test.moved, l.timers[LeaderTimer] != 1)
		})
	}
}

func TestLeaderTimeoutIsRandom(t *testing.T) {
	l := boot(t, 1, 3)
	seen := make(map[any]bool)
	for range 100 {
		wait := l.timers[LeaderTimer]
		require.GreaterOrEqual(t, wait, l.config.LeaderTimeoutMin)
		require.LessOrEqual(t, wait, l.config.LeaderTimeoutMax)
		seen[wait] = true
		l.receive(3, Heartbeat{Ballot: b(2, 3), Chosen: 0})
	}
	require.Greater(t, len(seen), 90)
}

// A follower redirects clients to the server that it expects to be the leader.
func TestFollowerRedirectsToExpectedLeader(t *testing.T) {
	l := boot(t, 1, 3)
	l.receive(3, Prepare{Ballot: b(1, 3), First: 1})
	l.sent = nil
	l.receive(1001, request(5))
	l.expect("1001 " + redirected(5, 3)) // server 3 is about to become the leader
	l.receive(2, Heartbeat{Ballot: b(2, 2), Chosen: 0})
	l.receive(1001, request(5))
	l.expect("1001 " + redirected(5, 2))
	l.restart()
	l.receive(1001, request(5))
	l.expect("1001 " + redirected(5, 2)) // the owner of the ballot that was promised before the restart
}

// A server that has never seen a leader or a ballot starts phase 1 when it receives a request.
func TestFirstRequestStartsElection(t *testing.T) {
	l := boot(t, 1, 3)
	l.receive(1001, request(5))
	l.expect("2 Prepare(1.1 from 1)", "3 Prepare(1.1 from 1)")
	l.receive(1002, request(6))
	l.expect()
	l.receive(2, Promise{Ballot: b(1, 1)})
	l.expect("2 Accept(1.1 1-2=[5/1 6/1] chosen=0)", "3 Accept(1.1 1-2=[5/1 6/1] chosen=0)")
}

func TestRetriedRequestIsProposedOnce(t *testing.T) {
	l := boot(t, 1, 3)
	l.lead(2)
	l.receive(1001, request(5))
	l.receive(1001, request(5))
	l.expire(FlushTimer)
	l.receive(1001, request(5))
	require.NotContains(t, l.timers, FlushTimer)
	l.sent = nil
	l.receive(2, Accepted{b(1, 1), 1, 1, 0})
	l.expect("1001 " + ok(5, 5))
	l.receive(1001, request(5))
	l.expect("1001 " + ok(5, 5))
}

// A server resets its backoff when the proposer that it is waiting for is removed from the cluster.
func TestRemovingProposerResetsBackoff(t *testing.T) {
	l := boot(t, 1, 3)
	for round := range uint64(4) {
		l.receive(3, Prepare{Ballot: b(round+1, 3), First: 1})
	}
	require.GreaterOrEqual(t, l.timers[LeaderTimer], 8*l.config.LeaderTimeoutMin)
	chosen := append([]rsm.Request{membershipRequest(1, []node.ID{1, 2})}, make([]rsm.Request, l.config.Window)...)
	l.receive(2, CatchUp{First: 1, Requests: chosen, Chosen: Slot(len(chosen))})
	require.LessOrEqual(t, l.timers[LeaderTimer], l.config.LeaderTimeoutMax)
}

// Proposers and acceptors double their timeouts after each failed election, until they hear from a
// leader.
func TestBackoff(t *testing.T) {
	waits := func(l *fixture, factor time.Duration) {
		t.Helper()
		require.GreaterOrEqual(t, l.timers[LeaderTimer], factor*l.config.LeaderTimeoutMin)
		require.LessOrEqual(t, l.timers[LeaderTimer], factor*l.config.LeaderTimeoutMax)
	}
	proposer, acceptor := boot(t, 1, 3), boot(t, 2, 3)
	for _, factor := range []time.Duration{1, 2, 4, 8, 8} {
		proposer.expire(LeaderTimer)
		waits(proposer, factor)
		acceptor.receive(1, Prepare{Ballot: proposer.server.ballot, First: 1})
		waits(acceptor, factor)
	}
	for _, l := range []*fixture{proposer, acceptor} {
		l.receive(3, Heartbeat{Ballot: b(9, 3)})
		waits(l, 1)
	}
}

// When its connection to the leader closes, a follower shortens its leader timeout and stops
// rejecting other servers' ballots, unless lease reads are enabled.
func TestLeaderDisconnectShortensTimeout(t *testing.T) {
	for name, test := range map[string]struct {
		peer  node.ID
		reads ReadMode
		early bool
	}{
		"from the leader":       {3, ReadLog, true},
		"from another follower": {2, ReadLog, false},
		"leases":                {3, ReadLease, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := boot(t, 1, 3)
			l.server.config.KeepLeader, l.server.config.Reads = true, test.reads
			l.receive(3, Heartbeat{Ballot: b(2, 3), Chosen: 0})
			l.server.Disconnected(test.peer)
			require.Equal(t, test.early, l.timers[LeaderTimer] <= l.config.HeartbeatInterval)
			l.receive(2, Prepare{Ballot: b(3, 2), First: 1})
			require.Equal(t, test.early, l.server.Promised() == b(3, 2))
		})
	}
}

// As in Raft, a leader that hears from its successor redirects its waiting clients to that server.
func TestDeposedLeaderRedirectsToSuccessor(t *testing.T) {
	l := boot(t, 1, 3)
	l.server.config.RedirectUntilElected = true
	l.lead(2)
	l.receive(1001, request(5))
	l.expire(FlushTimer)
	l.sent = nil
	l.receive(3, Heartbeat{Ballot: b(2, 3)})
	l.expect("1001 " + redirected(5, 3))
}
