package lab_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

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
