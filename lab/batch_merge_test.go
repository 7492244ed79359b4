package lab_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/lab"
	"quorumlab/sim"
)

// resultsHeader returns the first line of a results file.
func resultsHeader(scenario, program string) string {
	return `{"format":"quorumlab sweep","version":2,"scenario":"` + scenario + `","protocol":"raft","flags":"","program":"` + program + `"}` + "\n"
}

func writeResults(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "results.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// Merging the results of all shards must produce the same totals as an unsharded sweep.
func TestMergeShards(t *testing.T) {
	testflags.OnlySlow(t)
	s := shortSwarm(t)
	whole, err := lab.RunBatch(t.Context(), s, lab.Raft, lab.Batch{First: 1, Count: 6}, ignoreProgress)
	require.NoError(t, err)
	var paths []string
	for shard := 1; shard <= 2; shard++ {
		path := filepath.Join(t.TempDir(), "results.jsonl")
		_, err := lab.RunBatch(t.Context(), s, lab.Raft, lab.Batch{First: 1, Count: 6, Shard: shard, Shards: 2, Results: path}, ignoreProgress)
		require.NoError(t, err)
		paths = append(paths, path)
	}
	merged, err := lab.MergeResults(paths...)
	require.NoError(t, err)
	require.Len(t, merged, 1)
	assert.Equal(t, whole.Spreads(), merged[0].Spreads())
	assert.Equal(t, whole.Marks, merged[0].Marks)
	assert.Equal(t, whole.Operations, merged[0].Operations)
	assert.Equal(t, 6, merged[0].Seeds)
}

func TestMergeGroupsFailuresByKind(t *testing.T) {
	faults := `,"faults":{"version":1,"faults":[{"kind":"crash","start":"1s","target":"S1"}]}`
	election := `"verdict":"violation","judge":"inside","invariant":"Election Safety"`
	first := writeResults(t, resultsHeader("steady", "a")+
		`{"seed":1,"verdict":"ok","fingerprint":"1"}`+"\n"+
		`{"seed":7,`+election+faults+"}\n"+
		`{"seed":5,"verdict":"unknown"}`+"\n"+
		`{"seed":9,`+election+"}\n")
	second := writeResults(t, resultsHeader("steady", "b")+`{"seed":1,"verdict":"ok"}`+"\n"+
		resultsHeader("steady", "a")+ // two results files have been concatenated
		`{"seed":1,"verdict":"ok","fingerprint":"2"}`+"\n"+
		`{"seed":5,"verdict":"unknown"}`+"\n"+
		`{"seed":8,`+election+faults+"}\n"+
		`{"seed":10,"verdi`) // truncated, as if the process had been killed
	merged, err := lab.MergeResults(first, second)
	require.NoError(t, err)
	require.Len(t, merged, 2, "results from different programs must not be merged")
	m := merged[0]
	assert.Equal(t, 5, m.Seeds)
	assert.Equal(t, 2, m.Repeated)
	assert.Equal(t, []uint64{1}, m.Differing)
	assert.Equal(t, lab.RateOf(4, 5), m.Failing)
	require.Len(t, m.Kinds, 2)
	assert.Equal(t, "invariant check: Election Safety", m.Kinds[0].String())
	assert.Equal(t, []uint64{7, 8, 9}, m.Kinds[0].Seeds)
	assert.Equal(t, uint64(9), m.Kinds[0].Smallest.Seed, "the smallest failing run is the run without faults")
	assert.Equal(t, "unknown", m.Kinds[1].String())
}

func TestMergeRejectsInvalidFiles(t *testing.T) {
	for text, want := range map[string]string{
		"":             "the results file is empty",
		"seed,verdict": "not a results file",
		"{}\n":         "line 1: not a results file",
		`{"format":"quorumlab sweep","version":3}` + "\n":      "line 1: version: 3 is not supported",
		resultsHeader("steady", "a") + `{"seed":"one"}` + "\n": "line 2: seed: a JSON string is not allowed",
	} {
		_, err := lab.MergeResults(writeResults(t, text))
		assert.ErrorContains(t, err, want, text)
	}
}

// The file that lab.Test writes for the -results flag must be valid input for MergeResults.
func TestMergeAcceptsGoTestResults(t *testing.T) {
	testflags.OnlySlow(t)
	testflags.Results = filepath.Join(t.TempDir(), "results.jsonl")
	defer func() { testflags.Results = "" }()
	for range 2 {
		t.Run("", func(t *testing.T) {
			lab.Test(t, lab.Scenario{Name: "mine", Protocols: lab.Protocols(), Duration: time.Second, Faults: func(*rand.Rand, int) sim.Schedule { return nil }, Seeds: 2})
		})
	}
	merged, err := lab.MergeResults(testflags.Results)
	require.NoError(t, err)
	require.Len(t, merged, len(lab.Protocols()))
	for _, m := range merged {
		assert.Equal(t, "mine 2 2", fmt.Sprint(m.Scenario, " ", m.OK, " ", m.Repeated))
	}
}

// Passing seeds must not mark a failure as fixed if the merged results also contain that
// failure, or contain conflicting results for a seed.
func TestMixedResultsKeepFailureOpen(t *testing.T) {
	failing := resultsHeader("steady", "a") + `{"seed":1,"verdict":"violation"}` + "\n"
	clean := resultsHeader("steady", "b")
	for seed := range 100 {
		clean += fmt.Sprintf(`{"seed":%d,"verdict":"ok"}`+"\n", seed)
	}
	path := filepath.Join(t.TempDir(), "open.jsonl")
	stillOpen := func(text string) int {
		merged, err := lab.MergeResults(writeResults(t, text))
		require.NoError(t, err)
		open, _, err := lab.UpdateOpenFailures(path, merged)
		require.NoError(t, err)
		return len(open)
	}
	assert.Equal(t, 1, stillOpen(failing+clean))
	assert.Equal(t, 1, stillOpen(clean+failing))
	assert.Equal(t, 1, stillOpen(clean+`{"seed":1,"verdict":"violation"}`+"\n"))
	assert.Equal(t, 0, stillOpen(clean))
}

// If a results file does not end in a newline, resuming the sweep must keep the last result and
// append the next result on a new line.
func TestResumeWithoutTrailingNewline(t *testing.T) {
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	path := writeResults(t, resultsHeader(s.Name, "a")+`{"seed":1,"verdict":"violation"}`)
	sweep, err := lab.RunBatch(t.Context(), s, lab.Raft, lab.Batch{First: 1, Count: 2, Results: path, Program: "a"}, ignoreProgress)
	require.NoError(t, err)
	assert.Equal(t, 1, sweep.Violations)
	merged, err := lab.MergeResults(path)
	require.NoError(t, err)
	assert.Equal(t, lab.RateOf(1, 2), merged[0].Failing)
}
