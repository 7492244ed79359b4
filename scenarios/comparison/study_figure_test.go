package comparison_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/legible"
	"quorumlab/internal/testing/testflags"
	"quorumlab/scenarios/comparison"
)

func saveForPaper(results *comparison.Results, path string) error {
	figure := results.Figure()
	if err := figure.SetSize(85, 80); err != nil {
		return err
	}
	if err := figure.SetRange("y", 0, 600); err != nil {
		return err
	}
	return figure.Save(path)
}

func TestSaveForPaper(t *testing.T) {
	testflags.OnlySlow(t)
	results := comparison.Test(t, comparison.Study{
		Title:    "How long do clients wait after a crash?",
		Scenario: crash,
		Vary:     comparison.Vary("election-timeout", "100ms", "200ms", "400ms"),
		Measure:  []comparison.Measure{comparison.LongestGap},
		Why:      true,
		Seeds:    5,
	})
	path := filepath.Join(t.TempDir(), "outage.svg")
	require.NoError(t, saveForPaper(results, path))
	svg, err := os.ReadFile(path)
	require.NoError(t, err)
	legible.CheckSize(t, path, svg, 85, 80, results.Figure().Title, results.Figure().Caption)
	assert.Contains(t, string(svg), ">600<")
}

func TestViewsAcceptSizeAndRange(t *testing.T) {
	testflags.OnlySlow(t)
	results := comparison.Test(t, comparison.Study{
		Scenario:     crash,
		Measure:      []comparison.Measure{comparison.P50, comparison.LongestGap, comparison.Answered},
		Timeline:     true,
		Distribution: true,
		Seeds:        5,
	})
	ranges := []struct {
		axis      string
		low, high float64
	}{{"percentile", 50, 95}, {"time since", -0.1, 0.3}, {"latency", 5, 10}}
	used := make(map[string]bool)
	for i, view := range results.Views() {
		for _, r := range ranges {
			figure := results.Views()[i].Figure
			if err := figure.SetRange(r.axis, r.low, r.high); err != nil {
				require.ErrorContains(t, err, "is unknown", view.Name)
				continue
			}
			used[r.axis] = true
			legible.CheckOnSlides(t, view.Name+", "+r.axis, figure, figure.Caption, "outside the axis range")
		}
	}
	assert.Len(t, used, len(ranges))
}
