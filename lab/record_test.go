package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/sim"
)

func TestOverviewSamplesShowStateAtSampleTime(t *testing.T) {
	const start, end = 500 * time.Millisecond, 900 * time.Millisecond
	crash := sim.Crash{Span: sim.Between(start, end), Target: sim.All}
	_, o := RunWithOverview(Scenario{Duration: 2 * time.Second, Clients: []Load{{Rate: 2}}, Schedule: sim.Schedule{crash}}, Raft, 1)
	require.Greater(t, len(o.Samples), 20)
	for _, sample := range o.Samples {
		isDown := start <= sample.At && sample.At < end
		for _, view := range sample.Views {
			require.Equal(t, !isDown, view.Up, sample.At)
		}
	}
}
