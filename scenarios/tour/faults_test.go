// These five tests are a tour of Quorumlab. Each file is self-contained, so you can copy it.
//
//	go test ./scenarios/tour -v -artifacts
package tour_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	_ "quorumlab/report" // enables figures
	"quorumlab/sim"
)

func TestCrashAndPartition(t *testing.T) {
	crash := sim.Between(1*time.Second, 2*time.Second)
	cut := sim.Between(3*time.Second, 4*time.Second)
	lab.Test(t, lab.Scenario{
		Name:     "faults",
		Title:    "Both protocols recover from a leader crash and a partition",
		Seeds:    1,
		Duration: 5 * time.Second,
		Clients:  []lab.Load{{Rate: 100}},
		Schedule: sim.Schedule{
			sim.Crash{Span: crash, Target: sim.Leader},
			sim.Partition{Span: cut, Side: sim.Leader},
		},
		Expect: []lab.Expectation{lab.AnswersWithin(crash, time.Second), lab.AnswersWithin(cut, time.Second)},
	})
}
