package scenarios_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/sim"
)

// A random minority is cut off, and later the leader with a minority. The majority goes on.
func TestMinorityPartition(t *testing.T) {
	run(t, lab.Scenario{
		Name:     "minority-partition",
		Servers:  5,
		World:    dataCentre,
		Workload: lab.KeyValueWorkload(16, false),
		Clients:  fiveClients,
		Duration: 12 * time.Second,
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			first, second := soonAfter(r, 2*time.Second), soonAfter(r, 5*time.Second)
			return sim.Schedule{
				sim.Partition{Span: sim.Between(first, first+2*time.Second), Side: sim.Minority},
				sim.Partition{Span: sim.Between(second, second+2*time.Second), Side: sim.LeaderMinority},
			}
		},
	}, func(t *testing.T, r *lab.Result) {
		assert.Positive(t, r.Stats.MessagesDropped)
		assert.Positive(t, r.LeaderChanges())
	})
}

// For four seconds, clients reach only a minority. The only safe thing is not to answer.
func TestMajorityPartition(t *testing.T) {
	run(t, lab.Scenario{
		Name:     "majority-partition",
		Servers:  5,
		World:    dataCentre,
		Workload: lab.KeyValueWorkload(16, false),
		Clients:  fiveClients,
		Duration: 12 * time.Second,
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			start := soonAfter(r, 2*time.Second)
			return sim.Schedule{
				sim.Partition{Span: sim.Between(start, start+4*time.Second), Side: sim.LeaderMinority + "+" + sim.Clients, Other: sim.All},
			}
		},
	}, func(t *testing.T, r *lab.Result) {
		assert.Positive(t, r.Stats.MessagesDropped)
		assert.GreaterOrEqual(t, r.LongestGap(), 3900*ms)
		assert.Positive(t, r.Summary().Operations.Unknown, "these requests are in a log, and may still be applied")
	})
}

// An old leader can send but not receive, so it never steps down. When its successor crashes,
// the others must ignore the old heartbeats and elect a third leader.
func TestDeafLeader(t *testing.T) {
	run(t, lab.Scenario{
		Name:     "deaf-leader",
		Servers:  5,
		World:    dataCentre,
		Workload: lab.KeyValueWorkload(16, false),
		Clients:  fiveClients,
		Duration: 12 * time.Second,
		Due:      8 * time.Second, // from then on, every operation must be answered
		Settings: lab.Settings{NoCheckQuorum: true},
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			start := soonAfter(r, 2*time.Second)
			return sim.Schedule{
				sim.Partition{Span: sim.Between(start, start+1500*ms), Side: sim.Leader},
				sim.Partition{Span: sim.Between(start, 0), Side: sim.Leader, Direction: sim.Inward}, // for ever
				sim.Crash{Span: sim.Between(start+2*time.Second, start+3*time.Second), Target: sim.Leader},
			}
		},
	}, func(t *testing.T, r *lab.Result) {
		assert.Equal(t, 1, r.Stats.Crashes)
		assert.GreaterOrEqual(t, r.LeaderChanges(), 2)
	})
}

// Two of four servers are no majority.
func TestEvenSplitCommitsNothing(t *testing.T) {
	script(t, lab.Scenario{Servers: 4}, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Partition("S1+S2", "S3+S4")
		assert.False(t, s.TryPut("x", "2"))
		s.Reconnect(sim.All)
		s.Put("x", "3")
	})
}

// A leader that is cut off acknowledges no write.
func TestDeposedLeaderAcknowledgesNoWrite(t *testing.T) {
	script(t, lab.Scenario{Servers: 5}, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.Cut(sim.Leader)
		assert.False(t, s.Client(old).TryPut("x", "1"))
	})
}

// A leader that is cut off answers no read, because its value may be stale.
func TestDeposedLeaderAnswersNoRead(t *testing.T) {
	script(t, lab.Scenario{Servers: 5}, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		old := s.Leader()
		s.Cut(sim.Leader)
		s.Client(s.WaitForLeader(old)).Put("x", "2")
		_, answered := s.Client(old).TryGet("x")
		assert.False(t, answered)
	})
}

// A follower that was cut off does not depose the leader.
func TestReturningFollowerKeepsTheLeader(t *testing.T) {
	script(t, lab.Scenario{Servers: 3}, func(t *testing.T, s *lab.Script) {
		leader := s.WaitForLeader()
		away := sim.Machine(s.Followers()[0])
		s.Cut(away)
		s.Wait(2 * time.Second)
		s.Reconnect(away)
		s.Wait(2 * time.Second)
		assert.Equal(t, leader, s.Leader())
	})
}
