package scenarios_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	_ "quorumlab/report" // draws the pages and plots of -artifacts
	"quorumlab/sim"
)

func TestBadDay(t *testing.T) {
	scenario := lab.Scenario{
		Name:      "bad-day",
		Protocols: []lab.Protocol{lab.Raft, lab.Paxos},
		Servers:   5,
		Seeds:     3,
	}
	lab.Test(t, scenario.WithFaults(sim.Schedule{
		sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader},
		sim.Partition{Span: sim.Between(3*time.Second, 4*time.Second), Side: sim.Leader},
		sim.SlowDisk{Span: sim.Between(5*time.Second, 6*time.Second), Target: "majority", Factor: 20},
	}))
}
