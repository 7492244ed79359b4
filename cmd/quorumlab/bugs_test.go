package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/hunt"
)

// TestBugs plants a bug in the real source, checks that the bugs command catches it, and
// replays the shrunk run with and without the bug.
func TestBugs(t *testing.T) {
	testflags.OnlySlow(t) // builds the program twice
	const name = "commit-previous-term"
	dir := t.TempDir()
	// With this fault profile, the history check needs only a few seeds to find the bug.
	code, out, complaint := call("bugs", name, "--json", "--out", dir, "--set", "theme=reigns")
	require.Equal(t, exitOK, code, complaint)
	var report struct {
		Bugs  []map[string]any
		Clean []struct{ Seeds, OK int }
	}
	require.NoError(t, json.Unmarshal([]byte(out), &report))
	require.Len(t, report.Bugs, 1)
	row := report.Bugs[0]
	for _, field := range []string{"name", "caught", "judge", "seeds", "cpuSeconds", "faults"} {
		assert.Contains(t, row, field)
	}
	assert.Equal(t, name, row["name"])
	assert.Equal(t, true, row["caught"])
	assert.Equal(t, "inside", row["judge"])
	assert.LessOrEqual(t, row["faults"], 5.0)
	assert.Equal(t, true, row["cleanOk"])
	require.NotEmpty(t, report.Clean)
	for _, clean := range report.Clean {
		assert.Equal(t, clean.Seeds, clean.OK)
		assert.NotZero(t, clean.Seeds)
	}

	code, out, complaint = call("replay", filepath.Join(dir, name+"-inside.json"))
	assert.Equal(t, exitViolation, code, complaint)
	assert.Contains(t, out, "State Machine Safety")
	assert.Contains(t, out, "replayed        as in the file")

	code, out, complaint = call("bugs", name, "--json", "--set", "theme=reigns", "--outside", "--shrink=false")
	assert.Equal(t, exitOK, code, complaint)
	assert.Contains(t, out, `"shrinkRuns":0,`)

	for _, judge := range []string{"inside", "outside"} {
		clean, err := lab.ReadReplayFile(filepath.Join(dir, name+"-"+judge+".json"))
		require.NoError(t, err)
		clean.Bug = ""
		file := filepath.Join(dir, "clean.json")
		require.NoError(t, clean.WriteFile(file))
		code, out, complaint = call("replay", file)
		assert.Equal(t, exitOK, code, "the shrunk run must pass without the bug\n%s%s", out, complaint)
	}
}

// The bugs command reports each patch in --dir that it cannot use, and continues with the
// remaining patches.
func TestBugsReportsUnusablePatches(t *testing.T) {
	testflags.OnlySlow(t)
	dir := t.TempDir()
	write := func(name, content string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
	}
	write("moved-on.patch", "--- a/raft/election.go\n+++ b/raft/election.go\n@@ -1 +1 @@\n-never was there\n+x\n")
	write("words.patch", "nothing but words")
	write("only a test.patch", "--- a/raft/log_test.go\n+++ b/raft/log_test.go\n@@ -1,1 +1,1 @@\n-package raft\n+package raft // it is\n")
	write("told.diff", "Protocol: that of the acceptors\n--- a/paxos/state_test.go\n+++ b/paxos/state_test.go\n@@ -1,1 +1,1 @@\n-package paxos\n+package paxos // it is\n")
	code, out, complaint := call("bugs", "--dir", dir, "--json")
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, complaint, `told: protocol: "that" is unknown`)
	assert.Contains(t, complaint, "told: changes no Go files other than tests", "the patch must be tried despite its invalid header")
	assert.Contains(t, complaint, "words: no diff found")
	assert.Contains(t, complaint, "moved-on: does not apply to raft/election.go")
	assert.Contains(t, out, `"name":"moved-on"`)
	assert.Contains(t, out, `only a test: changes no Go files other than tests`)
	code, out, complaint = call("bugs", "vote-twice", "--list", "--json")
	assert.Equal(t, exitOK, code, complaint)
	assert.Contains(t, out, `"bugs":[{"name":"vote-twice","story":`)
}

func TestCaughtBugDescriptionIncludesProtocolAndSeed(t *testing.T) {
	assert.Empty(t, whereCaught(hunt.Catch{}), "the protocol and seed are unknown if the run crashed the process")
	assert.Equal(t, ", on raft with seed 3", whereCaught(hunt.Catch{Protocol: "raft", Seed: 3}))
}
