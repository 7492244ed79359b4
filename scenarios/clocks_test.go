package scenarios_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/sim"
)

// Without leases, safety does not depend on clocks. The leader's clock runs ten times too
// slowly, so its heartbeats are late, and the others replace it.
func TestSlowClock(t *testing.T) {
	run(t, lab.Scenario{
		Name:     "slow-clock",
		Title:    "The leader's clock is too slow",
		Servers:  3,
		World:    dataCentre,
		Workload: lab.KeyValueWorkload(16, false),
		Clients:  []lab.Load{{Rate: 2}}, // frequent requests would do the job of heartbeats
		Duration: 15 * time.Second,
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			start := soonAfter(r, 2*time.Second)
			return sim.Schedule{
				sim.ClockDrift{Span: sim.Between(start, start+5*time.Second), Target: sim.Leader, Rate: -0.9},
			}
		},
	}, func(t *testing.T, r *lab.Result) {
		assert.Positive(t, r.LeaderChanges())
	})
}

// The leader's clock jumps an hour ahead, and the service goes on.
func TestClockJump(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Begin(sim.ClockJump{Target: sim.Leader, By: sim.Duration(time.Hour)})
		assert.Equal(t, "1", s.Get("x"))
	})
}

// A leader with a lease answers reads alone. Its lease ends before another server can lead.
func TestLease(t *testing.T) {
	script(t, lab.Scenario{Servers: 3, Settings: lab.Settings{Reads: lab.ReadLease}}, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Wait(time.Second)
		old := s.Leader()
		s.Cut(sim.Leader)
		assert.Equal(t, "1", s.Client(old).Get("x"), "its lease goes on")
		s.Client(s.WaitForLeader(old)).Put("x", "2")
		_, answered := s.Client(old).TryGet("x")
		assert.False(t, answered)
	})
}
