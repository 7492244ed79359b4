package lab_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/history/evidence"
	"quorumlab/lab"
	"quorumlab/sim"
)

func TestFaultOfLeaderBeforeElection(t *testing.T) {
	notes := func(start time.Duration) string {
		pause := sim.Pause{Span: sim.Between(start, start+time.Second), Target: sim.Leader}
		scenario := lab.Scenario{Duration: time.Second}.WithDefaults().WithFaults(sim.Schedule{pause})
		return fmt.Sprint(lab.Run(scenario, lab.Raft, 1).Evidence().Notes)
	}
	assert.Contains(t, notes(time.Millisecond), "hit a random server")
	assert.NotContains(t, notes(time.Second), "hit a random server")
}

func TestEqualFaultsWithARandomTarget(t *testing.T) {
	const advice = "Equal faults choose the same servers"
	span := sim.Between(500*time.Millisecond, time.Second)
	judgeTwo := func(f sim.Fault) evidence.Judgement {
		s := lab.Scenario{Duration: time.Second, Clients: []lab.Load{{Rate: 20}}, Schedule: sim.Schedule{f, f}}
		return evidence.Judge(lab.Run(s, lab.Raft, 1).Evidence(), evidence.Options{})
	}
	for _, f := range []sim.Fault{
		sim.Crash{Span: span, Target: sim.Follower},
		sim.Pause{Span: span, Target: sim.AnyOne},
		sim.Partition{Span: span, Side: sim.Minority},
	} {
		assert.Contains(t, fmt.Sprint(judgeTwo(f).Missing), advice, f)
	}
	slow := judgeTwo(sim.SlowDisk{Span: span, Target: sim.Follower, Factor: 2})
	assert.True(t, slow.Passes())
	assert.Contains(t, fmt.Sprint(slow.Notes), advice)
	assert.NotContains(t, judgeTwo(sim.Crash{Span: span, Target: "S1"}).String(), advice)
}
