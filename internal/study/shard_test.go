package study

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/shard"
	"quorumlab/lab"
)

// If a field were not saved, a table merged from shards would differ from an unsharded one.
func TestEveryOutcomeFieldIsSaved(t *testing.T) {
	o := &outcome{
		values: []float64{math.Inf(1)}, latencies: latencies{[]float64{0.1}, 2, 3}, fingerprint: 4, settings: lab.Settings{InFlight: 5},
		hasLeader: true, tooSlow: true, missesLeader: true, hasLateFault: true, dropsMessages: true, unmarkedHeartbeats: true,
		groups:  map[string]*outcome{"read": {values: []float64{6}, latencies: latencies{[]float64{0.2}, 7, 8}}},
		details: details{AtLeast: map[int]bool{1: true}, Steps: map[int]float64{0: 0.1}, Backlog: backlogTrend{Disturbed: true}},
	}
	for field, value := range reflect.ValueOf(*o).Fields() {
		require.False(t, value.IsZero(), "set %s in this test", field.Name)
	}
	text, err := json.Marshal(saveRun(7, o))
	require.NoError(t, err)
	var read savedRun
	require.NoError(t, json.Unmarshal(text, &read))
	require.Equal(t, o, read.outcome())
}

func FuzzReadPart(f *testing.F) {
	f.Add([]byte(`{"format":"quorumlab study","version":1,"shard":1,"shards":2}` + "\n" + `{"run":1,"values":"AAAAAAAAAAA="}` + "\n" + `{"ru`))
	f.Fuzz(func(t *testing.T, text []byte) {
		_, saved, whole, err := readShard(text)
		if err != nil {
			return
		}
		_, again, _, err := readShard(text[:whole])
		require.NoError(t, err)
		require.Len(t, again, len(saved))
	})
}

// TestReleasedShardsAreReadInFull loads the shard files of releases since 0.8 and encodes them again.
// This covers the fields that affect only a study's text, whose wording may change.
func TestReleasedShardsAreReadInFull(t *testing.T) {
	for _, job := range []string{
		"0.8/backlog", "0.8/dead-letters", "0.8/span", "0.8/timeline", "0.9/timing", "0.10/labels", "0.15/study", "0.15/retired",
		"0.16/traffic", "0.16/outage", "0.17/availability", "0.17/unsized", "0.18/catch-up",
	} {
		for _, name := range []string{job + "-1.jsonl", job + "-2.jsonl"} {
			t.Run(name, func(t *testing.T) {
				text, err := os.ReadFile("../released/testdata/" + name)
				require.NoError(t, err)
				header, saved, _, err := readShard(text)
				require.NoError(t, err)
				require.NotEmpty(t, saved)

				firstLine, runs, _ := bytes.Cut(text, []byte("\n"))
				assertEncodesAs(t, firstLine, header)
				for line := range bytes.Lines(runs) {
					var record struct{ Run int }
					require.NoError(t, json.Unmarshal(line, &record))
					assertEncodesAs(t, line, saveRun(record.Run, saved[record.Run]))
				}
			})
		}
	}
}

// runShard runs one of two shards of a short study with a fault, and returns the path of its results.
func runShard(t *testing.T, number, seeds int) string {
	request := Request{
		Scenario: "steady", Set: []string{"servers=1", "duration=400ms", "rate=20", "faults=pause,start=300ms,end=320ms,target=S1"},
		Measure: []string{"mean"}, Protocol: []string{"alone"}, Seeds: seeds,
	}
	part := Part{Request: request, Shard: shard.Shard{Number: number, Count: 2}, Program: "test", Path: filepath.Join(t.TempDir(), "results.jsonl")}
	_, _, err := part.Run(t.Context(), 0, func(int, int) {})
	require.NoError(t, err)
	return part.Path
}

func missingCommand(t *testing.T, path string) string {
	_, _, err := Merge([]string{path}, "test")
	var incomplete *Incomplete
	require.ErrorAs(t, err, &incomplete)
	require.Len(t, incomplete.Missing, 1)
	return incomplete.Missing[0].Command
}

func TestShardsRecordDefaultSeeds(t *testing.T) {
	first := runShard(t, 1, 0)
	assert.NotContains(t, missingCommand(t, first), "--seeds")
	for _, seeds := range []int{0, SeedsWithFaults} {
		table, _, err := Merge([]string{first, runShard(t, 2, seeds)}, "test")
		require.NoError(t, err)
		assert.Equal(t, SeedsWithFaults, table.Seeds)
	}
	_, _, err := Merge([]string{first, runShard(t, 2, 20)}, "test")
	assert.ErrorContains(t, err, "different study")
}

func TestOldShardsWithoutSeedsHaveTwenty(t *testing.T) {
	for _, field := range []string{`"seeds":20,`, `"seeds":0,`, ``} {
		paths := []string{runShard(t, 1, 20), runShard(t, 2, 20)}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			require.Contains(t, string(text), `"seeds":20,`)
			require.NoError(t, os.WriteFile(path, bytes.Replace(text, []byte(`"seeds":20,`), []byte(field), 1), 0o644))
		}
		assert.Contains(t, missingCommand(t, paths[0]), "--seeds 20 ", field)
		table, origin, err := Merge(paths, "test")
		require.NoError(t, err, field)
		assert.Equal(t, 20, table.Seeds, field)
		assert.Contains(t, origin.Request.Command(), "--seeds 20", field)
	}
}

func assertEncodesAs(t *testing.T, want []byte, value any) {
	got, err := json.Marshal(value)
	require.NoError(t, err)
	assert.JSONEq(t, string(want), string(got))
}
