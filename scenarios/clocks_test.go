package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/sim"
)

// The leader's clock runs ten times too slowly, so its heartbeats are late, and the others replace it. Without
// leases, safety does not depend on clocks.
func TestSlowClock(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Clients: []lab.Load{{Rate: 2}}, // frequent requests would do the job of heartbeats
		Seeds:   2,
		Schedule: sim.Schedule{
			sim.ClockDrift{Span: sim.Between(2*time.Second, 7*time.Second), Target: sim.Leader, Rate: -0.9},
		},
		Expect: []lab.Expectation{
			lab.LeaderCount(sim.Between(6*time.Second, 7*time.Second), sim.Followers, 1),
			lab.Check("a new leader", func(t *lab.CheckT, r *lab.Result) {
				assert.Positive(t, r.LeaderChanges())
			}),
		},
	})
}

// The leader's clock jumps an hour ahead, and the service goes on.
func TestClockJump(t *testing.T) {
	lab.Scenario{Servers: 3}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Begin(sim.ClockJump{Target: sim.Leader, By: sim.Duration(time.Hour)})
		assert.Equal(t, "1", s.Get("x"))
	})
}

// A leader with a lease answers reads alone. Its lease ends before another server can lead.
func TestLease(t *testing.T) {
	lab.Scenario{Servers: 3, Settings: lab.Settings{Reads: lab.ReadLease}}.RunScript(t, func(t *testing.T, s *lab.Script) {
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
