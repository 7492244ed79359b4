package study

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/shard"
	"quorumlab/lab"
	"quorumlab/sim"
)

func savedShard(t *testing.T, request Request) string {
	part := Part{Request: request, Shard: shard.Shard{Number: 1, Count: 1}, Path: filepath.Join(t.TempDir(), "results")}
	_, _, err := part.Run(t.Context(), 0, func(int, int) {})
	require.NoError(t, err)
	return part.Path
}

func TestAllPointsUseSameDurationAndFaultTimes(t *testing.T) {
	variables := []Variable{
		{},
		Vary("election-timeout", "150ms", "1s"),
		Vary("latency", "100ms", "1ms"),
		VaryFunc("disk", func(s *lab.Scenario, d time.Duration) { s.World.Disk.Sync = sim.Constant(d) }, ms, 500*ms),
	}
	custom := lab.Scenario{Schedule: sim.Schedule{sim.Crash{Span: sim.Between(8*time.Second, 9*time.Second), Target: sim.Leader}}}
	for _, s := range []lab.Scenario{scenario(t, "leader-crash"), scenario(t, "leader-crash", "duration=20s"), custom} {
		for i, vary := range variables {
			for _, by := range variables[:i] {
				plan, err := New(Study{Scenario: s, Vary: vary, By: by, Seeds: 3})
				require.NoError(t, err)
				first := plan.positions[0].scenario
				assert.Greater(t, first.Duration, 12*time.Second, "the slowest point must determine the duration")
				for _, at := range plan.positions {
					assert.Equal(t, first.Duration, at.scenario.Duration, plan.describe(at))
					assert.Equal(t, faultsOf(first, 2), faultsOf(at.scenario, 2), plan.describe(at))
				}
			}
		}
	}
}

func TestVariedDurationIsNotRescaled(t *testing.T) {
	for _, vary := range []Variable{
		Vary("duration", "16s", "40s"),
		VaryFunc("length", func(s *lab.Scenario, d time.Duration) { s.Duration = d }, 16*time.Second, 40*time.Second),
	} {
		plan, err := New(Study{Scenario: scenario(t, "leader-crash", "election-timeout=1s"), Vary: vary})
		require.NoError(t, err)
		short, long := plan.positions[0].scenario, plan.positions[1].scenario
		assert.Equal(t, []float64{16, 40}, []float64{short.Duration.Seconds(), long.Duration.Seconds()})
		assert.Equal(t, faultsOf(short, 1), faultsOf(long, 1))
	}
}

func TestRunsWithScaledFaultTimesAreReproducible(t *testing.T) {
	set := []string{"rate=5", "servers=3"}
	path := savedShard(t, Request{
		Scenario: "leader-crash", Set: set, Vary: []string{"election-timeout=500ms,300ms"},
		Measure: []string{"availability"}, Protocol: []string{"raft"}, Seeds: 3,
	})
	table, _, err := Merge([]string{path}, "")
	require.NoError(t, err)
	assert.Contains(t, table.Slide().Setup, "runs of 24 s")
	assert.Regexp(t, `(?s)\n  300ms .*\n  500ms .*--set\smeasure-during=faults`, table.Summary())

	again := lab.Run(scenario(t, "leader-crash", slices.Concat(set, table.Panels()[0].Curves[0].Points[0].Settings)...), lab.Raft, 1)
	assert.Equal(t, table.outcomesAt(1, 0)[0].fingerprint, again.Fingerprint)
	original := lab.Run(table.plan.positions[1].scenario, lab.Raft, 1)
	assert.Contains(t, original.Command(), "time-scale=2")
	assert.Contains(t, original.Link(), "time-scale=2")

	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.Replace(text, []byte(`,"sharesTiming":true`), nil, 1), 0o600))
	table, _, err = Merge([]string{path}, "")
	require.NoError(t, err)
	assert.NotContains(t, table.Slide().Setup, "runs of", "release 0.8 scaled each point separately")
}
