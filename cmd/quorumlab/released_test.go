package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
)

const (
	// released contains files written by releases 0.1 and 0.2.
	released = "../../internal/released/testdata"
	// release03 contains files written by release 0.3.
	release03 = released + "/0.3"
	// release04 contains files written by release 0.4.
	release04 = released + "/0.4"
	// release05 contains files written by release 0.5.
	release05 = released + "/0.5"
	// release06 contains files written by release 0.6.
	release06 = released + "/0.6"
	// release07 contains files written by release 0.7.
	release07 = released + "/0.7"
	// release08 contains files written by release 0.8.
	release08 = released + "/0.8"
	// release09 contains files written by release 0.9.
	release09 = released + "/0.9"
	// release010 contains files written by release 0.10.
	release010 = released + "/0.10"
	// release011 contains files written by release 0.11.
	release011 = released + "/0.11"
	// release015 contains files written by release 0.15.
	release015 = released + "/0.15"
	// release016 contains files written by release 0.16.
	release016 = released + "/0.16"
	// release017 contains files written by release 0.17.
	release017 = released + "/0.17"
	// release018 contains files written by release 0.18.
	release018 = released + "/0.18"
)

// releasedFiles returns the files in dirs that match pattern. Each directory must have a match.
func releasedFiles(t *testing.T, pattern string, dirs ...string) (all []string) {
	for _, dir := range dirs {
		files, err := filepath.Glob(filepath.Join(dir, pattern))
		require.NoError(t, err)
		require.NotEmpty(t, files, "%s in %s", pattern, dir)
		all = append(all, files...)
	}
	return all
}

// TestReleasedSchedule runs saved schedules, of which the first two contain every kind of fault in their release.
func TestReleasedSchedule(t *testing.T) {
	testflags.OnlySlow(t)
	for _, path := range releasedFiles(t, "schedule.json", released, release03, release015) {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		_, out, complaint := call("run", "steady", "--json", "--schedule", path)
		var summary struct{ Faults json.RawMessage }
		require.NoError(t, json.Unmarshal([]byte(out), &summary), complaint)
		assert.JSONEq(t, string(text), string(summary.Faults))
	}
}

// The results file of a complete sweep is summarised without running any seeds or modifying
// the file.
func TestReleasedResults(t *testing.T) {
	for _, c := range []struct {
		file, arguments string
		code            int
		wants           []string
	}{
		{"swarm-backup", "run swarm --protocol backup --seed 16 --seeds 2", exitViolation, []string{"2 seeds starting at 16: 1 ok, 1 violation,", "\nseed 17: violation: Linearizability"}},
		{"queue-swarm-backup", "run queue-swarm --protocol backup --seed 10 --seeds 2", exitViolation, []string{"2 seeds starting at 10: 1 ok, 1 violation,"}},
		{"duels-synod", "run duels --seeds 2", exitOK, []string{"2 seeds starting at 1: 2 ok"}},
	} {
		t.Run(c.file, func(t *testing.T) {
			before, err := os.ReadFile(filepath.Join(released, c.file+"-results.jsonl"))
			require.NoError(t, err)
			path := filepath.Join(t.TempDir(), "results.jsonl")
			require.NoError(t, os.WriteFile(path, before, 0o644))
			code, out, complaint := call(append(strings.Fields(c.arguments), "--results", path)...)
			require.Equal(t, c.code, code, complaint)
			for _, want := range c.wants {
				assert.Contains(t, out, want)
			}
			after, err := os.ReadFile(path)
			require.NoError(t, err)
			assert.Equal(t, string(before), string(after))
		})
	}
}

// Released histories must survive a read and write unchanged, and keep their verdicts.
func TestReleasedHistories(t *testing.T) {
	for _, c := range []struct {
		name, model string
		verdict     linearizability.Verdict
	}{
		{"swarm-backup-5", "kv", linearizability.VerdictOK},
		{"0.15/steady-raft-1", "kv", linearizability.VerdictOK},
		{"queue-swarm-backup-11", "log", linearizability.VerdictViolation},
		{"queue-swarm-backup-13", "", 0}, // mixes operations from multiple models
	} {
		path := filepath.Join(released, c.name+"-history.jsonl")
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		h, err := linearizability.ReadHistory(bytes.NewReader(text))
		require.NoError(t, err)
		var again bytes.Buffer
		require.NoError(t, linearizability.WriteHistory(&again, h))
		assert.Equal(t, string(text), again.String())
		if c.model != "" {
			code, out, complaint := call("check", "--model", c.model, "--annotations", released+"/annotations.jsonl", path)
			assert.Equal(t, exitWith(c.verdict) == nil, code == exitOK, complaint)
			assert.True(t, strings.HasPrefix(out, c.verdict.String()), out)
		}
	}
}

// copyOfReleased copies a released file so that a test can modify it, and returns the new path.
func copyOfReleased(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(released, name))
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), filepath.Base(name))
	require.NoError(t, os.WriteFile(path, text, 0o644))
	return path
}

// requireFields fails the test unless got contains every field of the JSON value want, with the
// same value. Additional fields are allowed.
func requireFields(t *testing.T, want, got any, path string) {
	switch want := want.(type) {
	case map[string]any:
		require.IsType(t, want, got, path)
		for name, part := range want {
			requireFields(t, part, got.(map[string]any)[name], path+"/"+name)
		}
	case []any:
		require.Len(t, got, len(want), path)
		for i, part := range want {
			requireFields(t, part, got.([]any)[i], fmt.Sprint(path, "/", i))
		}
	default:
		require.Equal(t, want, got, path)
	}
}

// jsonLines returns the values in a JSON Lines file.
func jsonLines(t *testing.T, path string) (values []any) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		var value any
		require.NoError(t, json.Unmarshal([]byte(line), &value))
		values = append(values, value)
	}
	require.NotEmpty(t, values, path)
	return values
}

// Merging a sweep of a different scenario leaves every open failure in the list unchanged.
func TestReleasedOpenFailures(t *testing.T) {
	for file, status := range map[string]string{"open-failures.jsonl": `1 of 2 +1 +\d+ more`, "0.15/open-failures.jsonl": `3 of 4 +0 +4 more`} {
		path := copyOfReleased(t, file)
		want := jsonLines(t, path)
		code, out, complaint := call("merge", "--open", path, released+"/duels-synod-results.jsonl")
		require.Equal(t, exitOK, code, complaint)
		assert.Regexp(t, `history check: Linearizability +swarm on backup .* `+status, out)
		requireFields(t, want, jsonLines(t, path), "")
	}
}

// This test merges a version 2 results file, which identifies the program that wrote it.
func TestReleasedVersion2Results(t *testing.T) {
	code, out, complaint := call("merge", released+"/swarm-backup-results-v2.jsonl")
	require.Equal(t, exitViolation, code, complaint)
	assert.Contains(t, out, "swarm on backup: 2 seeds, 1 failed")
	assert.Contains(t, out, "--seed 17")
}
