package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

// A consumer crashes while it holds prefetched messages. An at-most-once queue has already deleted
// those messages, whereas an at-least-once queue redelivers them.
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
	results := comparison.Test(t, comparison.Study{
		Title:     "After a consumer crash, messages are either lost or redelivered",
		Scenario:  scenario,
		Protocols: []lab.Protocol{lab.Raft},
		Vary:      comparison.VaryFunc("contract", declare, mq.AtMostOnce, mq.AtLeastOnce),
		Measure:   []comparison.Measure{comparison.Losses, comparison.Redeliveries},
		Seeds:     5,
	})
	assert.Positive(t, results.At(lab.Raft, comparison.Losses, mq.AtMostOnce).Value)
	assert.Zero(t, results.At(lab.Raft, comparison.Redeliveries, mq.AtMostOnce).Value)
	assert.Zero(t, results.At(lab.Raft, comparison.Losses, mq.AtLeastOnce).Value)
	assert.Positive(t, results.At(lab.Raft, comparison.Redeliveries, mq.AtLeastOnce).Value)
}
