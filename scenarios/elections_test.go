package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/sim"
)

// Without faults, the first leader stays, and no message is lost.
func TestSteady(t *testing.T) {
	run(t, lab.Scenario{
		Name:     "steady",
		Servers:  5,
		World:    dataCentre,
		Workload: lab.KeyValueWorkload(16, true),
		Clients:  fiveClients,
		Duration: 6 * time.Second,
		Faults:   noFaults,
	}, func(t *testing.T, r *lab.Result) {
		assert.Zero(t, r.LeaderChanges())
		assert.Zero(t, r.Stats.MessagesDropped)
	})
}

// Five servers elect one leader.
func TestElection(t *testing.T) {
	script(t, lab.Scenario{Servers: 5}, func(t *testing.T, s *lab.Script) {
		s.WaitForLeader()
		assert.Len(t, s.Followers(), 4)
	})
}

// The leader stays while nothing fails.
func TestLeaderStays(t *testing.T) {
	script(t, lab.Scenario{Servers: 5}, func(t *testing.T, s *lab.Script) {
		leader := s.WaitForLeader()
		s.Wait(5 * time.Second)
		assert.Equal(t, leader, s.Leader())
	})
}

// All servers boot at the same moment, and one of them wins.
func TestAllBootAtOnce(t *testing.T) {
	script(t, lab.Scenario{Servers: 5}, func(t *testing.T, s *lab.Script) {
		s.Crash(sim.All)
		s.Restart(sim.All)
		s.WaitForLeader()
		s.Put("x", "1")
	})
}

// Without a majority there is no leader.
func TestNoLeaderWithoutMajority(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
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

// A leader can hand over to a follower.
func TestLeadershipTransfer(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		to := s.Followers()[0]
		s.TransferLeadership(to)
		assert.Equal(t, "1", s.Client(to).Get("x"))
	})
}

// A follower does not answer clients. It sends them to the leader.
func TestFollowerDoesNotAnswer(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		_, answered := s.Client(s.Followers()[0]).TryGet("x")
		assert.False(t, answered)
	})
}
