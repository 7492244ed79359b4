package study

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// Over a study's measurement window, each expectation must change its verdict at the metric's value.
func TestExpectationsAgreeWithMetrics(t *testing.T) {
	testflags.OnlySlow(t)
	queue := lab.Queues{"q": {Lease: time.Second}}.Scenario(lab.Producer{Queue: "q", Rate: 40}, lab.Consumer{Queue: "q", Work: time.Millisecond})
	for name, s := range map[string]lab.Scenario{"key-value store": {Clients: []lab.Load{{Sessions: 2}}}, "queue": queue} {
		s.Duration = 3 * time.Second
		s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader}}
		measured := newRun(lab.Run(s, lab.Raft, 1), events{})
		passes := func(x lab.Expectation) bool {
			s.Expect = []lab.Expectation{x}
			r := lab.Run(s, lab.Raft, 1)
			require.Equal(t, measured.Fingerprint, r.Fingerprint, name)
			return r.Verdict == linearizability.VerdictOK
		}

		flow := measured.served.Flow()
		throughput := measured.throughput().value
		assert.True(t, passes(lab.ThroughputAtLeast(sim.Between(flow.Start, flow.End), throughput)), name)
		assert.False(t, passes(lab.ThroughputAtLeast(sim.Between(flow.Start, flow.End), throughput+0.01)), name)

		window := sim.Between(measured.served.Window.Start, measured.served.Window.End)
		for _, percentile := range []float64{50, 92.5} {
			read := (&outcome{latencies: measured.latencies()}).reading(Percentile(percentile), 0)
			value := time.Duration(math.Round(read.value * float64(time.Millisecond)))
			assert.True(t, passes(lab.LatencyAtMost(window, percentile, value)), "%s, p%v", name, percentile)
			assert.False(t, passes(lab.LatencyAtMost(window, percentile, value-1)), "%s, p%v", name, percentile)
		}
	}
}
