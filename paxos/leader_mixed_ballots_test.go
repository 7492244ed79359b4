package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// Acceptances from different ballots must not be counted together, even for the same value. In this
// test, a leader crashes and loses an unsynced proposal, and another server takes over. When the
// first server is leader again, it receives a response from before its crash. Invariants checks
// every step.
func TestAcceptancesAreCountedPerBallot(t *testing.T) {
	checker := NewInvariants()
	one, two, three := boot(t, 1, 3), boot(t, 2, 3), boot(t, 3, 3)
	check := func() {
		for _, l := range []*fixture{one, two, three} {
			require.NoError(t, checker.Check(l.id, l.server))
			l.server.slots.beginCall()
		}
	}
	step := func(l *fixture, from node.ID, m node.Message) {
		l.receive(from, m)
		check()
	}
	check()

	// S1 leads ballot 1.1 with S2's promise. S2 accepts the value 5, but S1 crashes before its own
	// acceptance is durable.
	step(two, 1, Prepare{Ballot: b(1, 1), First: 1})
	one.expire(LeaderTimer)
	check()
	step(one, 2, Promise{Ballot: b(1, 1)})
	step(two, 1, Accept{b(1, 1), 1, requests(5), 0, 0, 0})
	two.expect("1 Promise(1.1 chosen=0 accepted=[])", "1 Accepted(1.1 1)") // the Accepted is delayed
	one.server.Receive(1001, request(5))
	one.server.Timeout(FlushTimer)
	check()
	one.restart()
	check()

	// S3 leads ballot 2.3 with S1's promise, and is the only server to accept the value 6.
	one.clock += one.config.LeaderTimeoutMax
	step(three, 1, Prepare{Ballot: b(1, 1), First: 1})
	three.expire(LeaderTimer)
	check()
	step(one, 3, Prepare{Ballot: b(2, 3), First: 1})
	step(three, 1, Promise{Ballot: b(2, 3)})
	step(three, 1001, request(6))
	three.expire(FlushTimer)
	check()

	// S1 leads ballot 3.1 with S3's promise, and must propose the value 6 again.
	one.expire(LeaderTimer)
	check()
	three.server.config.KeepLeader = false
	step(three, 1, Prepare{Ballot: b(3, 1), First: 1})
	step(one, 3, Promise{Ballot: b(3, 1), Accepted: []Proposal{{1, b(2, 3), request(6)}}})
	require.Equal(t, "[1=6/1@3.1]", summary(one.server.slots.after(0)))

	// The delayed Accepted was for the value 5, so it must not count. The value 6 has only one
	// acceptance in ballot 2.3 and one in ballot 3.1.
	step(one, 2, Accepted{b(1, 1), 1, 1, 0})
	require.Zero(t, one.server.Chosen())
}
