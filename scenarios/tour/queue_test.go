package tour_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	_ "quorumlab/report" // enables figures
	"quorumlab/sim"
)

func TestConsumer(t *testing.T) {
	scenario := lab.Queues{"orders": {Lease: time.Second}}.Scenario(
		lab.Producer{Queue: "orders", Rate: 5},
		lab.Consumer{Queue: "orders"}.Handle(func(job *lab.Job) {
			job.EffectOnce("charge", job.Text) // the test fails if you use job.Effect("charge") instead
			job.Acknowledge()
		}),
	)
	scenario.Title = "Each order is charged once, despite a consumer crash and a failover"
	scenario.Seeds = 1
	scenario.Schedule = sim.Schedule{
		sim.Crash{Span: sim.Between(2*time.Second, 4*time.Second), Target: "C2"},
		sim.Crash{Span: sim.Between(6*time.Second, 8*time.Second), Target: sim.Leader},
	}
	scenario.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	lab.Test(t, scenario)
}
