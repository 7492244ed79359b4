package scenarios_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// The leader crashes, and so does the next one. Each time, clients wait for an election.
func TestLeaderCrash(t *testing.T) {
	run(t, lab.Scenario{
		Name:     "leader-crash",
		Servers:  5,
		World:    dataCentre,
		Workload: lab.KeyValueWorkload(16, true),
		Clients:  fiveClients,
		Duration: 12 * time.Second,
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			first, second := soonAfter(r, 2*time.Second), soonAfter(r, 5*time.Second)
			return sim.Schedule{
				sim.Crash{Span: sim.Between(first, first+2*time.Second), Target: sim.Leader},
				sim.Crash{Span: sim.Between(second, second+2*time.Second), Target: sim.Leader},
			}
		},
	}, func(t *testing.T, r *lab.Result) {
		assert.Equal(t, 2, r.Stats.Crashes)
		assert.GreaterOrEqual(t, r.LeaderChanges(), 2)
	})
}

// Every server restarts, one at a time, as in an upgrade. No increment of the counter may be lost.
func TestRollingRestart(t *testing.T) {
	run(t, lab.Scenario{
		Name:     "rolling-restart",
		Servers:  5,
		World:    dataCentre,
		Workload: lab.CounterWorkload(),
		Clients:  fiveClients,
		Duration: 14 * time.Second,
		Faults: func(r *rand.Rand, servers int) (faults sim.Schedule) {
			for i, server := range r.Perm(servers) {
				start := soonAfter(r, time.Duration(i+1)*1500*ms)
				faults = append(faults, sim.Crash{Span: sim.Between(start, start+500*ms), Target: sim.Machine(node.ID(server + 1))})
			}
			return faults
		},
	}, func(t *testing.T, r *lab.Result) {
		assert.Equal(t, 5, r.Stats.Crashes)
		assert.Positive(t, r.LeaderChanges())
	})
}

// The leader crashes, and another server takes over.
func TestAnotherLeaderTakesOver(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		old := s.Leader()
		s.Crash(sim.Leader)
		s.WaitForLeader(old)
		assert.Equal(t, "1", s.Get("x"))
	})
}

// The old leader returns as a follower.
func TestOldLeaderReturnsAsFollower(t *testing.T) {
	script(t, lab.Scenario{Servers: 5}, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.Crash(sim.Leader)
		leader := s.WaitForLeader(old)
		s.Restart(sim.Machine(old))
		s.Wait(2 * time.Second)
		assert.Equal(t, leader, s.Leader())
	})
}

// A committed entry survives its leader.
func TestCommittedEntrySurvivesItsLeader(t *testing.T) {
	script(t, lab.Scenario{Servers: 5}, func(t *testing.T, s *lab.Script) {
		for _, value := range []string{"1", "2", "3"} {
			s.Put("x", value)
			s.Crash(sim.Leader)
			assert.Equal(t, value, s.Get("x"))
			s.Restart(sim.All)
		}
	})
}

// Requests that are under way when the leader crashes are answered.
func TestPendingRequestsSurviveTheLeader(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		s.WaitForLeader()
		var all []*lab.Request
		for range 10 {
			all = append(all, s.Start(rsm.Put("x", "1")))
		}
		s.Wait(time.Millisecond)
		s.Crash(sim.Leader)
		for _, r := range all {
			assert.True(t, r.Wait())
		}
	})
}

// A value stays readable while the servers restart one after the other.
func TestValueSurvivesRestarts(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		for _, server := range []sim.Target{"S1", "S2", "S3"} {
			s.Crash(server)
			assert.Equal(t, "1", s.Get("x"))
			s.Restart(server)
			s.WaitForSameState()
		}
	})
}

// A paused leader is replaced. It does not know that, but must not answer with the old value.
func TestPausedLeader(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		old := s.Leader()
		s.Pause(sim.Leader)
		s.WaitForLeader(old)
		s.Put("x", "2")
		s.Resume(sim.Machine(old))
		assert.NotEqual(t, "1", s.Client(old).StartRead(rsm.Get("x")).Value())
	})
}
