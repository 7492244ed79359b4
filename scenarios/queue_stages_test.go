package scenarios_test

import (
	"strings"
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/sim"
)

// twoStages returns a two-stage pipeline, in which one consumer forwards each order and a second
// consumer ships it.
func twoStages(passOn func(*lab.Job)) lab.Scenario {
	ship := func(job *lab.Job) {
		job.EffectOnce("ship", job.Text)
		job.Acknowledge()
	}
	scenario := lab.Queues{"orders": {Lease: time.Second}, "parcels": {Lease: time.Second}}.Scenario(
		lab.Producer{Queue: "orders", Rate: 5},       // C1
		lab.Consumer{Queue: "orders"}.Handle(passOn), // C2
		lab.Consumer{Queue: "parcels"}.Handle(ship),  // C3
	)
	scenario.Duration = 3 * time.Second
	scenario.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "ship")}
	return scenario
}

// Between Acknowledge and Publish, the order is in neither queue, so a crash there loses it.
func TestLostBetweenStages(t *testing.T) {
	scenario := twoStages(func(job *lab.Job) {
		job.Acknowledge()
		job.Publish("parcels", job.Text)
	})
	scenario.Title = "A consumer crashes between acknowledging and forwarding an order"
	scenario.Schedule = sim.Schedule{sim.CrashPoint{Span: sim.Between(0, 2*time.Second), Target: "C2", Call: 1}}
	result := lab.Run(scenario, lab.Raft, 1)
	t.Log(result.Violation)
	if !strings.Contains(result.Violation, "never produced it") {
		t.Errorf("the verdict is %v, want a lost order", result.Verdict)
	}
}

// Publishing first briefly leaves the order in both queues. A crash at that point publishes it
// twice, so the second stage needs an idempotency key.
func TestPublishBeforeAcknowledging(t *testing.T) {
	scenario := twoStages(func(job *lab.Job) {
		job.Publish("parcels", job.Text)
		job.Acknowledge()
	})
	scenario.Title = "A consumer forwards each order before acknowledging it"
	lab.Test(t, scenario.WithSeeds(1))
}
