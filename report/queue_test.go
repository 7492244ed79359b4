package report

import (
	"strings"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/plots"
	"quorumlab/scenarios/mqjudge"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// When consumers crash, the queue figure shows the backlog and the redeliveries.
func TestQueueFigure(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("queue-consumer-crash")
	require.NoError(t, err)
	r := lab.Run(s, lab.Raft, 3)
	for _, p := range (runRenderer{r}).pictures(r.Overview()) {
		if p.name != "queues" {
			continue
		}
		svg, err := p.figure.SVG()
		require.NoError(t, err)
		for _, want := range []string{"Confirmed but not yet acknowledged", "Cumulative redeliveries", "messages"} {
			assert.True(t, strings.Contains(string(svg), want), want)
		}
		return
	}
	t.Error("the run has no queue figure")
}

func TestQueueSeriesStartAtZero(t *testing.T) {
	burst := []mqjudge.Series{{Name: "work", At: []time.Duration{time.Second}, To: []int{10}}}
	f := queueFigure(&mqjudge.Record{Depth: burst, Redeliveries: burst, DeadLetters: burst}, plots.Run{Length: 2 * time.Second})
	require.Len(t, f.Charts, 3)
	for _, chart := range f.Charts {
		assert.Equal(t, []plots.Point{{}, {X: 1, Y: 10}, {X: 2, Y: 10}}, chart.Curves[0].Points, chart.Heading)
	}
}
