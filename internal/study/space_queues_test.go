package study

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
)

// erlangLoss is Erlang's B formula: the share of the time in which all of some servers are busy under a load.
func erlangLoss(servers int, load float64) float64 {
	busy := 1.0
	for n := 1; n <= servers; n++ {
		busy = load * busy / (float64(n) + load*busy)
	}
	return busy
}

// The case is from RabbitMQ's blog, "Some queuing theory": a round trip of 100 ms, and 4 ms of work.
func TestThroughputByPrefetchFollowsItsFormulas(t *testing.T) {
	testflags.OnlySlow(t)
	const far = "queue-simple servers=1 latency=50ms sync=0s work-time=4ms duration=6s "
	var cases []formulaCase
	for _, prefetch := range []int{1, 10, 26, 40} {
		constant := min(float64(prefetch)/0.104, 250)
		line := fmt.Sprintf("%s prefetch=%d publish-rate=%.0f work-distribution=", far, prefetch, 1.5*constant+20)
		cases = append(cases,
			formulaCase{line + "constant", Throughput, constant, 0},
			formulaCase{line + "exponential", Throughput, 250 * (1 - erlangLoss(prefetch, 25)), 6},
		)
	}
	for _, c := range sampleOf(3, cases) {
		c.assertPredicted(t, 0.12)
	}
}

func TestPublishersKeepTheirRateAtAnyLatency(t *testing.T) {
	testflags.OnlySlow(t)
	for _, latency := range []float64{50, 300, 1}[:testflags.SlowAmount(1, 3)] {
		line := fmt.Sprintf("queue-simple latency=%vms sync=0s work-time=0s prefetch=1000 publish-rate=50 duration=%vs", latency, 6+latency/15)
		formulaCase{line, Throughput, 50, 0}.assertPredicted(t, 0.3)
		formulaCase{line, ConfirmTime, 4 * latency, 0}.assertPredicted(t, 0.01)
		// A waiting consumer gets the message with its confirmation. Its acknowledgement takes as long again.
		formulaCase{line, Mean, 8 * latency, 0}.assertPredicted(t, 0.01)
	}
}

// With a prefetch of one, each message needs its work and four latencies. That is more than the 100 ms between two.
func TestSlowNetworkOverloadsAQueue(t *testing.T) {
	testflags.OnlySlow(t)
	s := Study{Scenario: mustShorten(t, "queue-simple latency=20ms"), Vary: Vary("loss", 0, 0.05), Measure: []Measure{p50, Throughput}, Seeds: 3, Why: true}
	table := measured(t, s)
	for _, p := range table.plan.study.Protocols {
		assert.InEpsilon(t, 1/(0.050+4*0.020), table.At(p, Throughput, 0).Value, 0.05, p.Name)
		assert.Less(t, table.At(p, Throughput, 0.05).Value, table.At(p, Throughput, 0).Value, p.Name)
		assert.True(t, table.At(p, p50, 0).AtLeast, p.Name)
	}
	assert.Contains(t, table.String(), "the prefetch limit is the bottleneck")
}
