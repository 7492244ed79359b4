package scenarios_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

func TestConsumerCrash(t *testing.T) {
	queues := lab.Queues{"orders": {Lease: time.Second}}
	scenario := queues.Scenario(
		lab.Producer{Queue: "orders", Rate: 20},                                 // C1
		lab.Consumer{Queue: "orders", Prefetch: 5, Work: 30 * time.Millisecond}, // C2
		lab.Consumer{Queue: "orders", Prefetch: 5, Work: 30 * time.Millisecond}, // C3
	)
	scenario.Schedule = sim.Schedule{
		sim.Crash{Span: sim.Between(2*time.Second, 3*time.Second), Target: "C2"},
		sim.Crash{Span: sim.Between(4*time.Second, 5*time.Second), Target: sim.Leader},
	}
	scenario.Title = "A consumer crashes, and then the leader"
	scenario.Seeds = 3
	lab.Test(t, scenario)
}

func TestSlowConsumer(t *testing.T) {
	queues := lab.Queues{"orders": {}}
	comparison.Test(t, comparison.Study{
		Title: "How does a large prefetch affect latency if one consumer is ten times slower?",
		Scenario: queues.Scenario(
			lab.Producer{Queue: "orders", Rate: 20},
			lab.Consumer{Queue: "orders", Work: 20 * time.Millisecond},
			lab.Consumer{Queue: "orders", Work: 200 * time.Millisecond},
		),
		Protocols: []lab.Protocol{lab.Raft},
		Vary:      comparison.Vary("prefetch", 1, 2, 4, 8),
		Measure:   []comparison.Measure{comparison.Mean},
		Seeds:     5,
		Why:       true,
	})
}
