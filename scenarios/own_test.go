package scenarios_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	_ "quorumlab/report" // enables the reports and plots for -artifacts
	"quorumlab/sim"
)

// The leader and one follower are partitioned from the other three servers, which elect a new
// leader.
func TestCutOff(t *testing.T) {
	cut := sim.Between(time.Second, 4*time.Second)
	later := sim.Between(2*time.Second, 4*time.Second)
	lab.Test(t, lab.Scenario{
		Name:     "cut-off",
		Servers:  5,
		Seeds:    3,
		Schedule: sim.Schedule{sim.Partition{Span: cut, Side: sim.LeaderMinority}},
		Expect: []lab.Expectation{
			lab.NoAnswersFrom(cut, sim.Minority),
			lab.LeaderCount(later, sim.Majority, 1),
			lab.AnswersWithin(later, 500*time.Millisecond),
			lab.CaughtUpBy(5*time.Second, sim.All),
		},
	})
}

// The leader crashes, a later leader is isolated, and then most disks slow down. A majority can
// always make progress, so no client waits for long.
func TestBadDay(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Name:    "bad-day",
		Title:   "A leader crash, a partition and slow disks follow each other",
		Servers: 5,
		Seeds:   2,
		Schedule: sim.Schedule{
			sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader},
			sim.Partition{Span: sim.Between(3*time.Second, 4*time.Second), Side: sim.Leader},
			sim.SlowDisk{Span: sim.Between(5*time.Second, 6*time.Second), Target: sim.Majority, Factor: 20},
		},
		Expect: []lab.Expectation{
			lab.AnswersWithin(sim.Between(time.Second, 0), time.Second),
		},
	})
}
