package experiment_test

import (
	"bytes"
	"image"
	_ "image/png"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/experiment"
)

// TestExperimentClaims checks the claims in the experiments' descriptions that no published number covers.
func TestExperimentClaims(t *testing.T) {
	testflags.OnlySlow(t)
	many := math.Inf(1)
	for _, c := range []struct {
		experiment, says, which, metric string
		trials                          int
		least, most                     float64
	}{
		{"raft-figure-16", "the mean is about 7 % longer", "150-155", "mean", 5000, 345 * 1.04, 345 * 1.1},
		{"raft-figure-16", "doesn't reproduce the samples", "150-155,latency=7-8", "p50", 100, 2 * 287, many},
		{"paxos-raft-logs", "sometimes share a term", "elections/raft", "elections with a split vote", 2000, 1, 100},
		{"paxos-raft-logs", "a higher ballot can interrupt", "elections/paxos", "ballots overtaken", 200, 0.01, many},
		{"partial-connectivity", "about 70 changes a minute", "chained-idle/raft/500ms", "leader changes", 10, 60, 80},
		{"partial-connectivity", "settle after a few changes", "chained/raft/500ms", "leader changes", 10, 1, 6},
		{"partial-connectivity", "settle after a few changes", "chained-idle/raft-no-op/500ms", "leader changes", 10, 1, 6},
		{"partial-connectivity", "commits 96 %", "chained/raft/5s/4m", "committed", 10, 0.95, 0.97},
		{"partial-connectivity", "the time after its return", "rejoin/raft/500ms", "down-time", 3, 0.9, many},
		{"partial-connectivity", "the time after its return", "rejoin/raft-prevote/500ms", "down-time", 3, 0, 0.2},
		{"kafka-log", "min=1 looks safe but isn't", "acks=all,min=1/out-of-sync", "acknowledged, and gone", 60, 1, many},
		{"kafka-log", "the same fault loses nothing", "acks=all,min=1,flush/out-of-sync", "acknowledged, and gone", 60, 0, 0},
		{"queue-delivery", "it receives some messages again", "raft/effectively-once/consumer-crash", "duplicated", 2, 1, many},
		{"queue-delivery", "can lose a message when the response that carries it is lost", "raft/at-most-once/consumer-crash", "lost", 10, 1, many},
	} {
		r := run(t, c.experiment, experiment.Options{Cases: []string{c.which}, Trials: c.trials})
		assert.Contains(t, strings.Join(strings.Fields(r.Experiment.Story), " "), c.says)
		i := slices.IndexFunc(r.Rows, func(row experiment.Row) bool { return strings.HasPrefix(row.Metric, c.metric) })
		require.GreaterOrEqual(t, i, 0, "%s has no row %s", c.which, c.metric)
		assert.True(t, c.least <= r.Rows[i].Measured && r.Rows[i].Measured <= c.most, "%q, but %v", c.says, r.Rows[i])
	}
}

// TestFiguresFitASlide renders the published cases of the experiments with the tallest figures.
func TestFiguresFitASlide(t *testing.T) {
	testflags.OnlySlow(t)
	dir := t.TempDir()
	for _, name := range []string{"kafka-log", "queue-delivery", "paxos-raft-logs", "raft-wan-election", "dueling-proposers", "raft-refloated"} {
		_, err := run(t, name, experiment.Options{Trials: 1}).Save(dir)
		require.NoError(t, err)
	}
	paths, err := filepath.Glob(filepath.Join(dir, "*.png"))
	require.NoError(t, err)
	assert.Contains(t, paths, filepath.Join(dir, "kafka-log-2.png"))
	for _, path := range paths {
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		size, _, err := image.DecodeConfig(bytes.NewReader(content))
		require.NoError(t, err)
		assert.LessOrEqual(t, 16*size.Height, 9*size.Width, path)
	}
}
