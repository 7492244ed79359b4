package main

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/seeded"
)

func TestTestCommandAcceptsGoTestFlags(t *testing.T) {
	for typed, want := range map[string]string{
		"test ./raft -run A -race -v -count=3": "test ./raft --run A --race -v --count=3",
		"test -test.run A -test.v --seeds -12": "test --run A -v --seeds -12",
		"test . -args -run A":                  "test . -- -run A",
		"run steady -seed 1":                   "run steady -seed 1",
	} {
		assert.Equal(t, strings.Fields(want), withTwoHyphens(strings.Fields(typed)))
	}
}

func TestTestCommandRejectsBadFlags(t *testing.T) {
	for typed, want := range map[string]string{
		"-count 0":              "--seeds: 0 is not between 1 and",
		"-run (":                "--run: error parsing regexp",
		"--switches all":        `--switches: invalid switch ID "all"`,
		"--switches ab":         "specify its --seed",
		"--shard 3/2":           "--shard",
		"--shard 1/30":          "increase --seeds",
		"-timeout -1s":          "--timeout: -1s is negative",
		"--real-timeout 0s":     "--real-timeout: 0s is not positive",
		"-coverprofile profile": "unknown flag: --coverprofile",
	} {
		code, _, complaint := call(strings.Fields("test " + typed)...)
		assert.Equal(t, exitUsage, code, typed)
		assert.Contains(t, complaint, want, typed)
	}
}

// The command printed in a failure report must reproduce the failure.
func TestTestCommandReproducesFailure(t *testing.T) {
	testflags.OnlySlow(t) // builds the standard library
	const flaky = "../../internal/tools/seeded/testdata/flaky"
	code, out, complaint := call("test", flaky, "-run", "LockOrder", "-short", "-real-timeout", "1h", "-json")
	require.Equal(t, exitViolation, code, complaint)
	var report seeded.Report
	require.NoError(t, json.Unmarshal([]byte(out), &report))
	found := report.Tests[0].Causes[0]

	words := strings.Fields(strings.ReplaceAll(strings.TrimPrefix(found.Command, programName), "'", ""))
	assert.Contains(t, words, "--short")
	code, first, _ := call(words...)
	assert.Equal(t, exitViolation, code)
	assert.Contains(t, first, "1 of 1 seed failed")
	assert.Contains(t, first, "1 waiting for a lock at flaky_test.go:86")
	assert.Contains(t, first, "the goroutine started at flaky_test.go:16 was preempted before flaky_test.go:86")
	_, second, _ := call(words...)
	assert.Equal(t, strings.ReplaceAll(first, "  Your code has changed, but this seed still produces the same run.\n", ""), second)

	code, _, complaint = call("test", flaky, "-run", "Nothing")
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, complaint, "--run, --skip: no test in")
}

// The command that merge prints for a missing shard must complete the results.
func TestTestCommandShardsCanBeMerged(t *testing.T) {
	testflags.OnlySlow(t)
	const whole = "test ../../internal/tools/seeded/testdata/flaky -run TwoLocks -real-timeout 1h"
	folder := t.TempDir()
	first, second := filepath.Join(folder, "1.jsonl"), filepath.Join(folder, "2.jsonl")
	_, want, _ := call(strings.Fields(whole)...)
	call(append(strings.Fields(whole), "--shard", "1/2", "--results", first)...)
	_, out, complaint := call("merge", first)
	_, missing, found := strings.Cut(out, "Shard 2/2 has no results. To finish it:\n    "+programName)
	require.True(t, found, out+complaint)
	call(strings.Fields(strings.ReplaceAll(missing, "'", ""))...)
	code, got, _ := call("merge", first, second)
	assert.Equal(t, exitViolation, code)
	assert.Equal(t, regexp.MustCompile(`  Fixed\?.*\n`).ReplaceAllString(want, ""), got)
}
