package scenarios_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

func TestLostOrRepeated(t *testing.T) {
	crash := sim.Crash{Span: sim.Between(5*time.Second, 6*time.Second), Target: "C2"}
	declare := func(s *lab.Scenario, contract mq.Contract) {
		queues := lab.Queues{"orders": {Contract: contract, Lease: time.Second}}
		*s = queues.Scenario(
			lab.Producer{Queue: "orders", Rate: 20},
			lab.Consumer{Queue: "orders", Prefetch: 10, Work: 50 * time.Millisecond},
		)
		s.Schedule = sim.Schedule{crash}
	}
	var scenario lab.Scenario
	declare(&scenario, mq.AtLeastOnce)
	comparison.Test(t, comparison.Study{
		Scenario:  scenario,
		Protocols: []lab.Protocol{lab.Raft},
		Vary:      comparison.VaryFunc("contract", declare, mq.AtMostOnce, mq.AtLeastOnce),
		Measure:   []comparison.Measure{comparison.Losses, comparison.Redeliveries},
		Seeds:     5,
	})
}
