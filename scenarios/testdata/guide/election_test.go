package mine

import (
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/sim"
)

// TestInstantElection is TestCutOff of docs/guide/scenarios.md, with an expectation that is false.
func TestInstantElection(t *testing.T) {
	cut := sim.Between(time.Second, 4*time.Second)
	lab.Test(t, lab.Scenario{
		Name:     "cut-off",
		Servers:  5,
		Seeds:    3,
		Schedule: sim.Schedule{sim.Partition{Span: cut, Side: sim.LeaderMinority}},
		Expect:   []lab.Expectation{lab.LeaderCount(cut, sim.Majority, 1)},
	})
}
