package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/sim"
)

// Without faults, heartbeats stop the followers from starting an election, so the leader never
// changes.
func TestSteady(t *testing.T) {
	steady := sim.Between(time.Second, 6*time.Second)
	lab.Test(t, lab.Scenario{
		Servers:  5,
		Workload: lab.KeyValueWorkload(16, true),
		Duration: 6 * time.Second,
		Seeds:    2,
		Expect: []lab.Expectation{
			lab.LeaderStays(steady),
			lab.AnswersWithin(steady, 50*time.Millisecond),
			lab.Check("one election, and no lost message", func(t *lab.CheckT, r *lab.Result) {
				assert.Zero(t, r.LeaderChanges())
				assert.Zero(t, r.Stats.MessagesDropped)
			}),
		},
	})
}

// A five-server cluster elects exactly one leader.
func TestElection(t *testing.T) {
	lab.Scenario{Servers: 5}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.WaitForLeader()
		assert.Len(t, s.Followers(), 4)
	})
}

// The leader does not change as long as nothing fails.
func TestLeaderStays(t *testing.T) {
	lab.Scenario{Servers: 5}.RunScript(t, func(t *testing.T, s *lab.Script) {
		leader := s.WaitForLeader()
		s.Wait(5 * time.Second)
		assert.Equal(t, leader, s.Leader())
	})
}

// A leader is elected even if all servers boot at the same time.
func TestAllBootAtOnce(t *testing.T) {
	lab.Scenario{Servers: 5}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Crash(sim.All)
		s.Restart(sim.All)
		s.WaitForLeader()
		s.Put("x", "1")
	})
}

// No leader is elected while a majority of the servers is down.
func TestNoLeaderWithoutMajority(t *testing.T) {
	lab.Scenario{Servers: 3}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.WaitForLeader()
		s.Crash(sim.Leader)
		s.Crash("S1+S2+S3")
		s.Restart("S2")
		s.Wait(3 * time.Second)
		assert.Zero(t, s.Leader())
		s.Restart("S3")
		s.WaitForLeader()
	})
}

// A leader can transfer leadership to a follower.
func TestLeadershipTransfer(t *testing.T) {
	lab.Scenario{Servers: 3}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		to := s.Followers()[0]
		s.TransferLeadership(to)
		assert.Equal(t, "1", s.Client(to).Get("x"))
	})
}

// A follower does not serve requests. It redirects clients to the leader.
func TestFollowerDoesNotAnswer(t *testing.T) {
	lab.Scenario{Servers: 3}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		_, answered := s.Client(s.Followers()[0]).TryGet("x")
		assert.False(t, answered)
	})
}
