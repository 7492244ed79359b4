package scenarios_test

// Each of these scripts fails if a server forgets part of its persistent state, or relies on that
// state before it has been synced to disk. See disks_test.go for more scripts about the log.

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// plainRestarts makes S1 the first leader, and lets a script start an election at any time.
var plainRestarts = map[string]string{"leader": "S1", "pre-vote": "off", "check-quorum": "off", "latency": "1ms"}

// S3 helps to elect S2 and then restarts. It remembers the new term, or its promise in Paxos, so it
// rejects a write from the old leader.
func TestTermSurvivesARestart(t *testing.T) {
	scenario := lab.Scenario{Title: "A voter restarts, and then hears from the old leader", Set: plainRestarts}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.WaitForSameState()
		s.Cut("S1")
		s.Begin(sim.Expiry{Target: "S2"})
		s.WaitForLeader(1)
		s.Crash("S2+S3")
		s.Restart("S3")
		s.Wait(10 * time.Millisecond)
		write := s.Client(1).Start(rsm.Put("x", "2"))
		s.WaitForMessage("Request", "S1")
		s.Reconnect("S1")
		s.WaitForMessage("replicate", "S3")
		s.Wait(20 * time.Millisecond) // long enough for a response, but not for an election
		assert.False(t, write.Answered(), "a voter must remember the new term or ballot, and reject the old leader")
	})
}

// S1 votes for S2 and then restarts. It remembers its vote, so it rejects S3 in the same term.
func TestVoteSurvivesARestart(t *testing.T) {
	s := lab.Scenario{
		Title:     "A voter restarts between two vote requests of the same term",
		Protocols: []lab.Protocol{lab.Raft},
		Set:       plainRestarts,
	}.Script(t)
	s.Put("x", "1")
	s.WaitForSameState()
	s.Partition("S2", "S3")
	s.Begin(sim.Filter{Types: "ask-vote", From: "S3", Delay: sim.Constant(40 * time.Millisecond)})
	s.Begin(sim.Filter{Types: "replicate", From: "S2", Drop: 1}) // so that S1's log is no reason to reject S3
	s.Begin(sim.Expiry{Target: "S2+S3"})
	s.WaitForLeader(1)
	s.Crash("S1+S2")
	s.Restart("S1")
	s.WaitForMessage("ask-vote", "S1")
	require.Equal(t, s.Status(3).Term, s.Status(1).Term)
	require.Equal(t, s.Status(3).Last, s.Status(1).Last)
	s.Wait(20 * time.Millisecond)
	assert.NotEqual(t, node.LeaderRole, s.Status(3).Role, "a server must vote at most once in a term, even if it restarts")
}

// A leader restarts and becomes a candidate again. It must use a new term or ballot, because other
// servers may still hold its entries from the old one.
func TestRestartedLeaderStartsANewTerm(t *testing.T) {
	scenario := lab.Scenario{Title: "A leader restarts, and is elected again", Set: plainRestarts}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		term := s.Status(1).Term
		s.Crash("S1")
		s.Restart("S1")
		s.Wait(10 * time.Millisecond)
		s.Begin(sim.Expiry{Target: "S1"})
		require.EqualValues(t, 1, s.WaitForLeader())
		assert.Greater(t, s.Status(1).Term, term, "a candidate must not reuse a term or ballot")
	})
}

// S2 needs its own vote and S3's. Neither vote counts until it has been synced, because a server that
// forgot its vote in a crash could vote again.
func TestVotesWaitForTheDisk(t *testing.T) {
	for _, slow := range []struct {
		role   string
		server sim.Target
	}{{"candidate", "S2"}, {"voter", "S3"}} {
		t.Run(slow.role, func(t *testing.T) {
			scenario := lab.Scenario{Title: "An election waits for the " + slow.role + "'s slow disk", Set: plainRestarts}
			scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
				s.Put("x", "1")
				s.WaitForSameState()
				s.Crash("S1")
				s.Begin(sim.SlowDisk{Target: slow.server, PerSync: sim.Constant(30 * time.Millisecond)})
				s.Begin(sim.Expiry{Target: "S2"})
				s.Wait(20 * time.Millisecond) // long enough for an election, but not for a sync
				assert.Zero(t, s.Leader(), "the %s must sync its vote or promise before it counts", slow.role)
				require.EqualValues(t, 2, s.WaitForLeader())
			})
		})
	}
}

// With one follower down, the leader's own copy completes the majority. The leader writes in parallel
// with the follower, so it must wait for its own sync before it commits.
func TestLeaderWaitsForItsOwnDisk(t *testing.T) {
	scenario := lab.Scenario{Title: "A follower syncs a write before the leader does", Set: plainRestarts}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Crash("S3")
		s.Begin(sim.SlowDisk{Target: "S1", PerSync: sim.Constant(50 * time.Millisecond)})
		write := s.Client(1).Start(rsm.Put("x", "2"))
		s.WaitForMessage("replicated", "S1")
		s.Wait(20 * time.Millisecond) // long enough for a response, but not for a sync
		assert.False(t, write.Answered(), "the leader must not count its own copy before it has synced it")
		assert.True(t, write.Wait())
	})
}
