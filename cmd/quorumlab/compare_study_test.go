package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

func TestStudyWritesItsFiles(t *testing.T) {
	dir := t.TempDir()
	code, out, complaint := call("compare", "steady", "--vary", "servers=3,5", "--set", "duration=1s", "--measure", "p50", "--seeds", "3", "--out", dir, "--json")
	require.Equal(t, exitOK, code, complaint)
	var printed struct {
		Study     struct{ Points []struct{ Value float64 } }
		Artifacts []string
	}
	require.NoError(t, json.Unmarshal([]byte(out), &printed))
	require.Len(t, printed.Study.Points, 4)
	assert.InDelta(t, 5, printed.Study.Points[0].Value, 0.5, "a request must take four message delays and one sync")

	require.Len(t, printed.Artifacts, 6)
	for extension, beginning := range map[string]string{".png": "\x89PNG", ".pdf": "%PDF", ".csv": "servers,protocol,measure", ".svg": "<", ".txt": "Raft and Paxos, by servers"} {
		content, err := os.ReadFile(filepath.Join(dir, "steady-p50-by-servers"+extension))
		require.NoError(t, err)
		assert.True(t, strings.HasPrefix(string(content), beginning), extension)
		if extension == ".svg" {
			assert.Contains(t, string(content), "quorumlab compare steady --vary")
			assert.NotContains(t, string(content), dir)
		}
	}
}

func TestStudySeeds(t *testing.T) {
	const short = "compare steady --protocol alone --set servers=1 --set duration=400ms --set rate=20 --measure mean "
	const fault = "--set faults=pause,start=300ms,end=320ms,target=S1 "
	for flags, want := range map[string]int{"": 20, fault: 200, fault + "--seeds 20": 20} {
		path := filepath.Join(t.TempDir(), "results.jsonl")
		code, out, complaint := call(append(strings.Fields(short+flags), "--results", path, "--shard", "1/2")...)
		require.Equal(t, exitOK, code, complaint)
		assert.Contains(t, out, fmt.Sprintf("passed %d runs", want/2), flags)
		_, out, complaint = call("merge", path)
		assert.Contains(t, out+complaint, "--shard 2/2", flags)
		assert.Equal(t, strings.Contains(flags, "--seeds"), strings.Contains(out+complaint, "--seeds 20 "), flags)
	}
}

func TestStudyWithTitleAndBreakdown(t *testing.T) {
	testflags.OnlySlow(t)
	dir := t.TempDir()
	code, out, complaint := call("compare", "steady", "--vary", "servers=3,4,5", "--set", "duration=1s", "--measure", "p50", "--seeds", "3",
		"--why", "--title", "Size <b>matters", "--out", dir)
	require.Equal(t, exitOK, code, complaint)
	assert.True(t, strings.HasPrefix(out, "Size <b>matters\n"), out)
	for ending, hasComponents := range map[string]bool{".svg": false, "-breakdown.svg": true} {
		svg, err := os.ReadFile(filepath.Join(dir, "steady-p50-by-servers"+ending))
		require.NoError(t, err)
		assert.Contains(t, string(svg), ">Size &lt;b&gt;matters</text>")
		assert.Contains(t, string(svg), "--title")
		assert.Equal(t, hasComponents, strings.Contains(string(svg), ">network delays</text>"), ending)
	}
}

func TestStudyWithGroupsWritesItsFiles(t *testing.T) {
	dir := t.TempDir()
	code, out, complaint := call("compare", "steady", "--group-by", "operation", "--set", "duration=1s", "--measure", "p50", "--seeds", "3", "--out", dir, "--json")
	require.Equal(t, exitOK, code, complaint)
	assert.Contains(t, out, `{"settings":{"operation":"read"},"protocol":"Raft","measure":"p50"`)
	for ending, want := range map[string]string{
		".csv":      "\nwrite,Paxos,p50,ms,",
		"-runs.csv": "\ncas,Raft,3,",
		".svg":      "--group-by operation",
		".txt":      "  operation  Raft",
	} {
		content, err := os.ReadFile(filepath.Join(dir, "steady-p50-by-operation"+ending))
		require.NoError(t, err)
		assert.Contains(t, string(content), want, ending)
	}
}

func TestStudyWithViolationWritesNoFiles(t *testing.T) {
	dir := t.TempDir()
	code, out, _ := call("compare", "leader-crash", "--vary", "latency=1ms", "--protocol", "alone", "--out", dir)
	assert.Equal(t, exitViolation, code)
	assert.Contains(t, out, "run leader-crash --protocol alone --seed 1 --set latency=1ms")
	written, err := os.ReadDir(dir)
	require.NoError(t, err)
	assert.Empty(t, written, "a study with a violation must not write a figure")
}

func TestInvalidStudies(t *testing.T) {
	for line, want := range map[string]string{
		"--vary servers=3":                                       "a study takes one scenario",
		"steady --vary servers=3,x":                              `--vary: servers: invalid value "x"`,
		"steady --measure p5o":                                   "--measure: ",
		"steady --vary servers --seeds 1":                        "--seeds: 1 is too few",
		"steady --vary servers --seeds 0":                        "--seeds: invalid value 0",
		"steady --vary servers --seed 0":                         "--seed: ",
		"steady --group-by key":                                  `--group-by: unknown grouping "key"`,
		"duels --seeds 3":                                        `run "quorumlab experiment dueling-proposers"`,
		"steady --protocol synod":                                `run "quorumlab experiment dueling-proposers"`,
		"steady --group-by=":                                     "--group-by: empty value",
		"steady --group-by region":                               "--group-by: the scenario has no regions; add --set regions=cloud",
		"steady --group-by operation --measure p50,gap":          "--group-by: only the mean and percentile latencies",
		"steady --group-by operation --vary servers --vary loss": "vary only one",
		"queue-simple --group-by operation":                      "--group-by: a queue's latency",
		"transactions --group-by operation --set faults=crash,start=1s,target=leader --set duration=2s --set clients=1 --seeds 3 --protocol raft": "--group-by: the scenario's operations have no names",
		"steady --timeline": "--timeline: requires a fault",
	} {
		code, _, complaint := call(append([]string{"compare", "--out", t.TempDir()}, strings.Fields(line)...)...)
		assert.Equal(t, exitUsage, code, line)
		assert.Contains(t, complaint, want, line)
	}
}

// The reference page on studies opens with this study, and must show its current output.
// TestDocumentedRuns checks the figure.
func TestStudyOutputMatchesReferencePage(t *testing.T) {
	testflags.OnlySlow(t)
	page, err := os.ReadFile(filepath.Join(root(t), "docs", "reference", "studies.md"))
	require.NoError(t, err)
	_, out, _ := call("compare", "steady", "--vary", "servers=3,5,7,9", "--measure", "p50,p99", "--out", t.TempDir())
	printed, _, found := strings.Cut(out, "\nFull report")
	require.True(t, found, out)
	assert.Regexp(t, `Raft\sand\sPaxos\sare\sequivalent\.`, printed)
	assert.True(t, strings.Contains(string(page), printed), "the page must show:\n%s", printed)
}

// Under extreme settings, a run in which no operation completes is neither a violation nor
// a pass, so the verdict is unknown.
func TestSweepWithNoCompletedOperationsHasUnknownVerdict(t *testing.T) {
	code, out, complaint := call("run", "steady", "--set", "loss=1", "--seeds", "2")
	require.Equal(t, exitUnknown, code, complaint)
	assert.Contains(t, out, "No operation completed")
	assert.Contains(t, out, "2 runs missed the liveness deadline")
}

func TestMergedStudyViewsMatchUnshardedStudy(t *testing.T) {
	testflags.OnlySlow(t)
	const line = "compare leader-crash --set duration=6500ms --set rate=40 --measure gap,p50,leaderless --seeds 20 --distribution --timeline --align-at 2"
	whole, merged := t.TempDir(), t.TempDir()
	code, out, complaint := call(append(strings.Fields(line), "--out", whole, "--json")...)
	require.Equal(t, exitOK, code, complaint)
	var printed struct {
		Study struct {
			Distributions []struct{ Percentiles []struct{ Percent float64 } }
			Timelines     []struct{ Before, BackAfter float64 }
		}
		Artifacts []string
	}
	require.NoError(t, json.Unmarshal([]byte(out), &printed))
	require.Len(t, printed.Study.Distributions, 6)
	assert.Equal(t, 90.0, printed.Study.Distributions[0].Percentiles[3].Percent)
	require.Len(t, printed.Study.Timelines, 2)
	assert.InDelta(t, 40, printed.Study.Timelines[0].Before, 15)

	merge := []string{"merge", "--out", merged, "--json"}
	for _, part := range []string{"1/2", "2/2"} {
		merge = append(merge, filepath.Join(t.TempDir(), "part.jsonl"))
		code, _, complaint = call(append(strings.Fields(line), "--shard", part, "--results", merge[len(merge)-1])...)
		require.Equal(t, exitOK, code, complaint)
	}
	code, again, complaint := call(merge...)
	require.Equal(t, exitOK, code, complaint)
	assert.Equal(t, out, strings.ReplaceAll(again, merged, whole))
	require.Len(t, printed.Artifacts, 18)
	for _, path := range printed.Artifacts {
		want, err := os.ReadFile(path)
		require.NoError(t, err)
		got, err := os.ReadFile(filepath.Join(merged, filepath.Base(path)))
		require.NoError(t, err)
		assert.True(t, string(want) == string(got), path)
	}
}
