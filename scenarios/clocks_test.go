package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/sim"
)

// The leader's clock runs ten times too slowly, so its heartbeats arrive late and the followers
// elect a new leader. Without read leases, safety does not depend on clocks.
func TestSlowClock(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Title:   "The leader's clock runs ten times too slowly",
		Clients: []lab.Load{{Rate: 2}}, // keep the rate low, because requests also act as heartbeats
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

// The service stays available when the leader's clock jumps forward by an hour.
func TestClockJump(t *testing.T) {
	scenario := lab.Scenario{Title: "The leader's clock jumps forward by an hour", Servers: 3}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Begin(sim.ClockJump{Target: sim.Leader, By: sim.Duration(time.Hour)})
		assert.Equal(t, "1", s.Get("x"))
	})
}

// A leader that holds a lease serves reads without contacting other servers. The lease expires
// before another server can become leader.
func TestLease(t *testing.T) {
	scenario := lab.Scenario{
		Title:    "A leader is isolated while it holds a read lease",
		Servers:  3,
		Settings: lab.Settings{Reads: lab.ReadLease},
	}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Wait(time.Second)
		old := s.Leader()
		s.Cut(sim.Leader)
		assert.Equal(t, "1", s.Client(old).Get("x"), "the old leader's lease is still valid")
		s.Client(s.WaitForLeader(old)).Put("x", "2")
		_, answered := s.Client(old).TryGet("x")
		assert.False(t, answered)
	})
}

// If the clock of an isolated leader is far too slow, the leader trusts its read lease even after its
// successor has overwritten x.
func TestSlowClockOutlastsLease(t *testing.T) {
	cluster := lab.Scenario{
		Name:          "slow-clock",
		Title:         "An isolated leader with a slow clock trusts its read lease",
		Protocols:     []lab.Protocol{lab.Raft},
		Settings:      lab.Settings{Reads: lab.ReadLease},
		WantViolation: "Linearizability",
	}.Script(t)
	cluster.Put("x", "1")
	cluster.Wait(time.Second)
	old := cluster.Leader()
	cluster.Begin(sim.ClockDrift{Target: sim.Leader, Rate: -0.9})
	cluster.Cut(sim.Leader)
	cluster.Client(cluster.WaitForLeader(old)).Put("x", "2")
	require.Equal(t, "1", cluster.Client(old).Get("x"))
}
