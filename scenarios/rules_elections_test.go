package scenarios_test

// Each of these scripts fails if you remove one of the rules for electing a leader. Raft's voters
// correspond to Paxos's acceptors, its candidates to proposers, and its terms to ballots.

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

// plainElections makes S1 the first leader, and disables the extensions that would stop a candidate
// before the papers' rules apply.
var plainElections = map[string]string{"leader": "S1", "pre-vote": "off", "check-quorum": "off", "latency": "1ms"}

// Two servers become candidates simultaneously. In Raft, each has already cast its only vote in the
// term. In Paxos, their ballots differ, and the owner of the higher ballot rejects the lower ballot.
func TestSimultaneousCandidates(t *testing.T) {
	scenario := lab.Scenario{Title: "Two servers become candidates simultaneously", Set: plainElections}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.WaitForSameState()
		s.Crash("S1")
		s.Begin(sim.Expiry{Target: "S2+S3"})
		s.Wait(time.Millisecond)
		require.Equal(t, node.CandidateRole, s.Status(2).Role)
		require.Equal(t, node.CandidateRole, s.Status(3).Role)
		s.WaitForLeader()
		assert.Equal(t, "1", s.Get("x"))
	})
}

// The first candidate has missed a committed write. Raft's voter rejects the shorter log, whereas a
// Paxos proposer learns the write from the promise and proposes it again.
func TestCandidateWithAShorterLog(t *testing.T) {
	scenario := lab.Scenario{Title: "The first candidate has missed a committed write", Set: plainElections}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.WaitForSameState()
		s.Cut("S3")
		s.Client(1).Put("x", "2")
		s.Crash("S1")
		s.Reconnect("S3")
		require.Less(t, s.Status(3).Last, s.Status(2).Last)
		s.Begin(sim.Expiry{Target: "S3"})
		s.WaitForMessage("ask-vote", "S2")
		assert.Equal(t, "2", s.Get("x"))
	})
}

// The first candidate has a longer log, but its entries are from an older term. Raft's voter rejects
// that candidate, whereas a Paxos proposer adopts the value with the highest ballot.
func TestCandidateWithAnOlderLog(t *testing.T) {
	scenario := lab.Scenario{Title: "A candidate has a longer but older log", Set: plainElections}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.WaitForSameState()
		s.Cut("S1")
		for range 3 {
			s.Client(1).Start(rsm.Put("y", "uncommitted"))
		}
		s.Begin(sim.Expiry{Target: "S2"})
		s.Client(s.WaitForLeader(1)).Put("x", "2")
		s.Crash("S2")
		s.Reconnect("S1")
		s.Wait(60 * time.Millisecond) // S3 rejects the next heartbeat, so S1 steps down
		require.Greater(t, s.Status(1).Last, s.Status(3).Last)
		s.Begin(sim.Expiry{Target: "S1"})
		s.WaitForMessage("ask-vote", "S3")
		assert.Equal(t, "2", s.Get("x"))
	})
}

// A vote arrives after its candidate has timed out and started another election, so the candidate
// must not count it.
func TestLateVote(t *testing.T) {
	scenario := lab.Scenario{Title: "A vote arrives during the next election", Set: plainElections}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.WaitForSameState()
		s.Crash("S1")
		s.Begin(sim.Filter{Types: "vote", Delay: sim.Constant(time.Second)})
		s.Begin(sim.Expiry{Target: "S2"})
		s.WaitForMessage("ask-vote", "S3")
		term := s.Status(2).Term
		s.Wait(20 * time.Millisecond) // long enough for S3 to send its vote
		s.Crash("S3")
		s.WaitForMessage("vote", "S2")
		require.Greater(t, s.Status(2).Term, term)
		s.Wait(20 * time.Millisecond)
		assert.Zero(t, s.Leader(), "a vote from an earlier election must not be counted")
	})
}

// S1 has reached term 3 without voting when a vote request from term 2 arrives. S1 must reject the
// request, or it would cast its vote for term 3 in an election that is already over. The Election
// Safety invariant checks that vote.
func TestVoteRequestFromAnOlderTerm(t *testing.T) {
	s := lab.Scenario{
		Title:     "A vote request arrives after a later election has begun",
		Protocols: []lab.Protocol{lab.Raft},
		Set:       plainElections,
	}.Script(t)
	s.Put("x", "1")
	s.Cut("S3")
	s.Client(1).Put("x", "2") // S3 misses this write, so S1 will not vote for S3
	s.Begin(sim.Filter{Types: "RequestVote", From: "S2", Delay: sim.Constant(40 * time.Millisecond)})
	s.Begin(sim.Expiry{Target: "S2"})
	s.Wait(10 * time.Millisecond)
	s.Reconnect("S3")
	s.Partition("S2", "S3")
	for s.Status(1).Term <= s.Status(2).Term { // S3 loses the elections of terms 2 and 3
		s.Begin(sim.Expiry{Target: "S3", Timer: "election timer"})
		s.WaitForMessage("RequestVote", "S1")
	}
	s.WaitForMessage("RequestVote", "S1") // the delayed request from S2
	s.WaitForMessage("RequestVoteReply", "S2")
	assert.Equal(t, node.FollowerRole, s.Status(2).Role, "the higher term in the response should make S2 step down")
}

// S5 misses an election, and learns of the new term from the leader's first entry. In Paxos, accepting
// a value likewise raises the promise.
func TestFollowerAdoptsAHigherTerm(t *testing.T) {
	scenario := lab.Scenario{Title: "A follower misses an election", Servers: 5, Set: plainElections}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.WaitForSameState()
		s.Crash("S1")
		s.Begin(sim.Filter{Types: "ask-vote", To: "S5", Drop: 1})
		s.Begin(sim.Expiry{Target: "S2"})
		s.WaitForLeader(1)
		require.Less(t, s.Status(5).Term, s.Status(2).Term)
		s.Client(2).Put("x", "2")
		assert.Equal(t, s.Status(2).Term, s.Status(5).Term, "a server must adopt any higher term that it sees")
	})
}

// A leader that has been replaced sends a write to a follower, which rejects it because it has seen a
// higher term. The rejection makes the old leader step down.
func TestFollowerRejectsTheOldLeader(t *testing.T) {
	scenario := lab.Scenario{Title: "A replaced leader sends a write to a follower", Set: plainElections}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.WaitForSameState()
		s.Cut("S1")
		s.Begin(sim.Expiry{Target: "S2"})
		s.Client(s.WaitForLeader(1)).Put("x", "2")
		s.Crash("S2")
		write := s.Client(1).Start(rsm.Put("y", "late"))
		s.WaitForMessage("Request", "S1")
		s.Reconnect("S1")
		s.WaitForMessage("replicate", "S3")
		s.Wait(20 * time.Millisecond) // long enough for a response, but not for an election
		assert.False(t, write.Answered(), "a follower must reject a write from an older term")
		assert.Equal(t, node.FollowerRole, s.Status(1).Role, "a leader must step down when it sees a higher term")
		assert.Equal(t, "2", s.Get("x"))
	})
}
