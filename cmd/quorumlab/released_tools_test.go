package main

import (
	"encoding/json"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/BurntSushi/toml"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/check"
	"quorumlab/internal/tools/drill"
	"quorumlab/internal/tools/maelstrom"
)

// This file reads the files that the drill and maelstrom commands wrote in earlier releases.

func readJSON(t *testing.T, path string, value any) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, value), path)
}

// requireKept fails the test unless value, encoded as JSON, contains every field in the file.
func requireKept(t *testing.T, path string, value any) {
	text, err := json.Marshal(value)
	require.NoError(t, err)
	var want, got any
	require.NoError(t, json.Unmarshal(text, &got))
	readJSON(t, path, &want)
	requireFields(t, want, got, path+" ")
}

// callJSON runs a command with --json, and decodes its output into value.
func callJSON(t *testing.T, wantCode int, value any, arguments ...string) {
	code, out, complaint := call(append(arguments, "--json")...)
	require.Equal(t, wantCode, code, "%s%s", out, complaint)
	require.NoError(t, json.Unmarshal([]byte(out), value))
}

// Broker descriptions written by drill --print must still load with all their values.
func TestReleasedBrokerDescriptions(t *testing.T) {
	for _, path := range releasedFiles(t, "drill/*.toml", release03, release015) {
		var want, got map[string]any
		_, err := toml.DecodeFile(path, &want)
		require.NoError(t, err)
		description, err := drill.Load(path, nil)
		require.NoError(t, err)
		text, err := toml.Marshal(description)
		require.NoError(t, err)
		require.NoError(t, toml.Unmarshal(text, &got))
		requireFields(t, normalise(want), normalise(got), path+" ")
	}
}

// normalise converts keys and durations to a canonical form, because the TOML library accepts
// multiple spellings.
func normalise(table map[string]any) map[string]any {
	normal := make(map[string]any)
	for key, value := range table {
		switch v := value.(type) {
		case map[string]any:
			value = normalise(v)
		case string:
			if duration, err := time.ParseDuration(v); err == nil {
				value = duration
			}
		}
		normal[strings.ToLower(key)] = value
	}
	return normal
}

// TestReleasedDrill reads a drill's result and history, and repeats the drill from its saved
// description and schedule.
func TestReleasedDrill(t *testing.T) {
	t.Run("0.3", func(t *testing.T) { checkReleasedDrill(t, release03+"/drill") })
	t.Run("0.15", func(t *testing.T) { checkReleasedDrill(t, release015+"/drill") })
	t.Run("0.16", func(t *testing.T) { checkReleasedDrill(t, release016+"/drill") })
}

func checkReleasedDrill(t *testing.T, dir string) {
	var result drill.Result
	readJSON(t, dir+"/result.json", &result)
	requireKept(t, dir+"/result.json", result)

	var checked check.Result
	callJSON(t, exitOK, &checked, "check", "--model", "total-queue", dir+"/history.jsonl.gz")
	requireKept(t, dir+"/check.json", checked)

	testflags.OnlySlow(t) // starts real processes
	var again drill.Result
	callJSON(t, exitOK, &again, "drill", dir+"/quorumlab.toml", "--schedule", dir+"/faults.json", "--out", t.TempDir())
	assert.Positive(t, again.Confirmed)
	require.Len(t, again.Faults, len(result.Faults))
	for i, want := range result.Faults {
		assert.Equal(t, want.Kind+" "+want.Servers, again.Faults[i].Kind+" "+again.Faults[i].Servers)
	}
}

// TestReleasedMaelstrom reads the results and histories of a failed test, and repeats its shrunk run.
func TestReleasedMaelstrom(t *testing.T) {
	t.Run("0.3", func(t *testing.T) { checkReleasedMaelstrom(t, release03+"/maelstrom") })
	t.Run("0.15", func(t *testing.T) { checkReleasedMaelstrom(t, release015+"/maelstrom") })
}

func TestReleasedMaelstromKeepsShrinkTimeout(t *testing.T) {
	path := release017 + "/maelstrom/results.json"
	var report maelstrom.Report
	readJSON(t, path, &report)
	requireKept(t, path, report)
	assert.True(t, report.ShrinkTimedOut)
}

func checkReleasedMaelstrom(t *testing.T, dir string) {
	var report maelstrom.Report
	readJSON(t, dir+"/results.json", &report)
	requireKept(t, dir+"/results.json", report)
	for _, run := range []string{dir, dir + "/shrunk"} {
		var checked check.Result
		callJSON(t, exitViolation, &checked, "check", run+"/history.jsonl")
		requireKept(t, run+"/check.json", checked) // the file omits the explanations, whose wording may change
	}

	testflags.OnlySlow(t) // starts real processes
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the node can't run in virtual time here")
	}
	var again maelstrom.Report
	flags := "maelstrom test -w broadcast --node-count 2 --time-limit 5 --nemesis partition --nemesis-interval 1 --out= --bin"
	callJSON(t, exitViolation, &again, append(strings.Fields(flags), release03+"/maelstrom/node.sh", "--replay", dir+"/shrunk/replay.json")...)
	if again.RealTime != "" {
		t.Skip("the node can't run in virtual time here: ", again.RealTime)
	}
	want := report.Shrunk
	for i, fault := range want.Faults { // these descriptions are prose, and have been reworded
		want.Faults[i] = strings.Replace(fault, "cut off from", "partitioned from", 1)
	}
	assert.Equal(t,
		[]any{want.Invariant, want.Nodes, want.Operations, want.Messages, want.Faults, want.Fingerprint},
		[]any{again.Invariant, again.Nodes, again.Operations, again.Messages, again.Faults, again.Fingerprint})
}
