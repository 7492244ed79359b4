package comparison_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

// TestLittlesLawLessonTable checks the table in the lesson on why queues exist.
func TestLittlesLawLessonTable(t *testing.T) {
	testflags.OnlySlow(t)
	lesson, err := os.ReadFile("../../docs/course/q1-why-queues.md")
	require.NoError(t, err)
	assert.Contains(t, string(lesson), "queue-simple --protocol alone --set servers=1 --vary publish-rate=4,8,12,16 --measure throughput,mean,backlog")
	simple, err := lab.ByName("queue-simple")
	require.NoError(t, err)
	simple, err = simple.With("servers=1")
	require.NoError(t, err)
	rates := []int{4, 8, 12, 16}
	results, err := comparison.Study{
		Scenario:  simple,
		Protocols: []lab.Protocol{lab.Alone},
		Vary:      comparison.Vary("publish-rate", rates...),
		Measure:   []comparison.Measure{comparison.Throughput, comparison.Mean, comparison.Backlog},
	}.Run(t.Context())
	require.NoError(t, err)
	for _, rate := range rates {
		throughput := results.At(lab.Alone, comparison.Throughput, rate).Value
		seconds := results.At(lab.Alone, comparison.Mean, rate).Value / 1000
		backlog := results.At(lab.Alone, comparison.Backlog, rate).Value
		row := fmt.Sprintf("| %d | %.1f | %.3f | %.1f | %.1f |", rate, throughput, seconds, throughput*seconds, backlog)
		assert.True(t, strings.Contains(string(lesson), row), "the lesson is missing the row %s", row)
		assert.InEpsilon(t, backlog, throughput*seconds, 0.05)
	}
}
