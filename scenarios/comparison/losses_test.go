package comparison_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

// unprocessedOrders measures losses independently of the checker's records, by counting the gaps in the
// sequence numbers of the processed messages.
var unprocessedOrders = comparison.MeasureFunc("unprocessed", "%", func(r *lab.Result) float64 {
	highest := 0
	processed := make(map[string]bool)
	for _, w := range r.Messages.Worked {
		processed[w.Value] = true
		number, _ := strconv.Atoi(strings.TrimPrefix(w.Value, "C1-"))
		highest = max(highest, number)
	}
	return 100 * float64(highest-len(processed)) / float64(highest)
})

func TestPartitionedProducerLosses(t *testing.T) {
	testflags.OnlySlow(t)
	consumer := lab.Consumer{Queue: "orders", Prefetch: 10}
	measures := []comparison.Measure{comparison.Losses, comparison.Duplicates, comparison.Answered, unprocessedOrders}
	for _, contract := range []mq.Contract{mq.AtMostOnce, mq.AtLeastOnce, mq.EffectivelyOnce} {
		for _, blocked := range []sim.Direction{sim.Outward, sim.Inward} {
			for _, client := range []lab.QueueClient{consumer, consumer.Handle(func(job *lab.Job) {
				job.Effect("charge")
				job.Acknowledge()
			})} {
				s := lab.Queues{"orders": {Contract: contract}}.Scenario(lab.Producer{Queue: "orders", Rate: 30, Reconnect: 100 * time.Millisecond}, client)
				s.Servers = 1
				s.Duration = 3 * time.Second
				s.Schedule = sim.Schedule{sim.Partition{Span: sim.Between(time.Second, 2*time.Second), Side: "C1", Other: sim.All, Direction: blocked}}
				t.Run(contract.String()+" "+string(blocked), func(t *testing.T) {
					results := comparison.Test(t, comparison.Study{Scenario: s, Measure: measures, Protocols: []lab.Protocol{lab.Raft}, Seeds: 3})
					value := func(m comparison.Measure) float64 { return results.At(lab.Raft, m).Value }
					assert.InDelta(t, value(unprocessedOrders), value(comparison.Losses), 1e-9)
					assert.Equal(t, contract == mq.AtMostOnce && blocked == sim.Outward, value(comparison.Losses) > 0)
					assert.Equal(t, contract == mq.AtLeastOnce && blocked == sim.Inward, value(comparison.Duplicates) > 0)
					assert.Equal(t, contract != mq.AtMostOnce, value(comparison.Answered) == 100)
				})
			}
		}
	}
}
