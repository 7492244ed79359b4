package mine

import (
	"testing"
	"time"

	"quorumlab/lab"
)

func charge(job *lab.Job) {
	job.Effect("charge")
	job.Work(100 * time.Millisecond)
	job.Acknowledge()
}

func TestShop(t *testing.T) {
	scenario := lab.Queues{"orders": {Lease: time.Second}}.Scenario(
		lab.Producer{Queue: "orders", Rate: 2},       // C1
		lab.Consumer{Queue: "orders"}.Handle(charge), // C2
	)
	scenario.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	lab.Test(t, scenario)
}

func chargeIfNew(job *lab.Job) {
	if job.Get(job.Text) == "" {
		job.Set(job.Text, "charged")
		job.Effect("charge")
	}
	job.Acknowledge()
}

func TestRace(t *testing.T) {
	consumer := lab.Consumer{Queue: "orders"}.Handle(chargeIfNew)
	scenario := lab.Queues{"orders": {Lease: time.Second}}.Scenario(
		lab.Producer{Queue: "orders", Rate: 2}, consumer, consumer,
	)
	scenario.Expect = []lab.Expectation{lab.AtMostOnce("orders", "charge")}
	lab.Test(t, scenario)
}
