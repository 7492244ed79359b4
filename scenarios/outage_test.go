package scenarios_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

// This is the example study from the guide. The file is self-contained, so you can copy it into
// your own module.
func TestOutage(t *testing.T) {
	crash := sim.Crash{Span: sim.Between(time.Second, 3*time.Second), Target: sim.Leader}
	results := comparison.Test(t, comparison.Study{
		Title: "Why is Raft's election sometimes twice as long?",
		Scenario: lab.Scenario{
			Servers:  3,
			Duration: 4 * time.Second,
			Clients:  []lab.Load{{Rate: 20}},
			Schedule: sim.Schedule{crash},
		},
		Vary:    comparison.Vary("latency", "1ms", "10ms", "20ms"),
		Measure: []comparison.Measure{comparison.Leaderless},
		Why:     true,
		Seeds:   100,
	})
	if outage := results.At(lab.Raft, comparison.Leaderless, "1ms"); outage.High > 300 {
		t.Errorf("the time without a leader is %v ms, want at most 300", outage)
	}
}
