package report

import (
	"strings"
	"testing"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"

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
