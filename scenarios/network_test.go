package scenarios_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// One message in ten is lost, one arrives twice, and one is late. Every command is still applied once.
func TestLossy(t *testing.T) {
	run(t, lab.Scenario{
		Name:     "lossy",
		Servers:  5,
		World:    dataCentre,
		Workload: lab.KeyValueWorkload(16, false),
		Clients:  fiveClients,
		Duration: 12 * time.Second,
		Faults: func(*rand.Rand, int) sim.Schedule {
			return sim.Schedule{
				sim.Disturbance{Span: sim.Between(time.Second, 8*time.Second), Loss: 0.1, Duplication: 0.1, Reordering: 0.1},
			}
		},
	}, func(t *testing.T, r *lab.Result) {
		assert.GreaterOrEqual(t, r.Stats.MessagesDropped, 100)
		assert.GreaterOrEqual(t, r.Stats.MessagesDuplicated, 100)
	})
}

// Twenty increments count twenty, although messages are lost, duplicated and late.
func TestCountingOnABadNetwork(t *testing.T) {
	script(t, lab.Scenario{Servers: 3, Workload: lab.CounterWorkload()}, func(t *testing.T, s *lab.Script) {
		s.Begin(sim.Disturbance{Loss: 0.1, Duplication: 0.5, Reordering: 0.2})
		for range 20 {
			s.Do(rsm.Add(1))
		}
		assert.EqualValues(t, 20, count(t, s))
	})
}

// A reply is lost. The retry is answered, and not applied again.
func TestLostReply(t *testing.T) {
	script(t, lab.Scenario{Servers: 3, Workload: lab.CounterWorkload()}, func(t *testing.T, s *lab.Script) {
		s.WaitForLeader()
		r := s.Start(rsm.Add(1))
		s.CutOneWay(sim.All, sim.Clients)
		s.Wait(500 * ms)
		s.Heal()
		assert.True(t, r.Wait())
		assert.EqualValues(t, 1, count(t, s))
	})
}

// A leader that receives nothing is replaced.
func TestLeaderThatReceivesNothing(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.CutOneWay(sim.All, sim.Leader)
		s.WaitForLeader(old)
		s.Put("x", "1")
	})
}

// A leader whose messages are lost is replaced.
func TestLeaderThatSendsNothing(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.CutOneWay(sim.Leader, sim.All)
		s.WaitForLeader(old)
		s.Put("x", "1")
	})
}

// The service goes on while two servers reach the third, but not each other.
func TestOneBrokenLink(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Partition("S1", "S2")
		s.Put("x", "2")
	})
}
