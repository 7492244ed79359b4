package main

import (
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
	"quorumlab/internal/system/shard"
	"quorumlab/internal/testing/testflags"
)

// These tests check that the run, compare and test commands follow the same rules for their
// results files.

var commandsWithResults = map[string]string{
	"run":     shortSweep + "--seeds 2 ",
	"compare": shortStudy,
	"test":    "test --run TestMine ",
}

func textOf(t *testing.T, path string) string { return strings.Join(linesOf(t, path), "") }

// requireRejected requires that a command rejects a results file and leaves it unchanged.
func requireRejected(t *testing.T, command, path string) (complaint string) {
	t.Helper()
	before := textOf(t, path)
	code, _, complaint := call(append(strings.Fields(command), "--results", path)...)
	require.Equal(t, exitUsage, code, "%s with %s", command, path)
	require.Contains(t, complaint, path)
	require.Equal(t, before, textOf(t, path), command)
	return complaint
}

func TestResultsFileFromOtherCommandIsRejected(t *testing.T) {
	testflags.OnlySlow(t)
	t.Chdir(t.TempDir())
	mustCall(t, exitOK, commandsWithResults["run"]+"--protocol paxos --results run.jsonl")
	mustCall(t, exitOK, commandsWithResults["compare"]+"--seed 7 --results compare.jsonl")
	writeLines(t, "test.jsonl",
		`{"format":"quorumlab test","version":2,"program":"`+quorumlab.ID()+`","plan":["test"],"shard":1,"shards":1}`+"\n",
		`{"verdict":"violation","tests":[{"test":"TestOther","seeds":1,"failed":1}]}`+"\n")
	writeLines(t, "notes.txt", "These are my notes on the last sweep.\n")
	for _, command := range commandsWithResults {
		for _, path := range []string{"run.jsonl", "compare.jsonl", "test.jsonl", "notes.txt"} {
			requireRejected(t, command, path)
			writeLines(t, "cut-"+path, linesOf(t, path)...)
			cutLastLine(t, "cut-"+path)
			requireRejected(t, command, "cut-"+path)
		}
	}
}

func TestResultsFileAllowsOnlyOneWriter(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("results files are not locked on Windows")
	}
	t.Chdir(t.TempDir())
	first, err := shard.OpenJournal("part.jsonl", nil, nil)
	require.NoError(t, err)
	for _, command := range commandsWithResults {
		assert.Contains(t, requireRejected(t, command, "part.jsonl"), "another process is writing")
	}
	require.NoError(t, first.Close())
	mustCall(t, exitOK, commandsWithResults["run"]+"--results part.jsonl")
}

// A truncated results file must never pass, and rerunning its command must complete it. Package
// seeded has the equivalent test for the test command.
func TestResultsFileResumesAfterTruncationAtAnyByte(t *testing.T) {
	testflags.OnlyExhaustive(t)
	t.Chdir(t.TempDir())
	for _, name := range []string{"run", "compare"} {
		command := commandsWithResults[name] + "--results part.jsonl"
		mustCall(t, exitOK, command)
		lines := linesOf(t, "part.jsonl")
		whole := strings.Join(lines, "")
		for length := range len(whole) {
			writeLines(t, "part.jsonl", whole[:length])
			code, _, _ := call("merge", "part.jsonl")
			require.Equal(t, length == len(whole)-1, code == exitOK, "%s after %d bytes", name, length)
			mustCall(t, exitOK, command)
			require.ElementsMatch(t, lines, linesOf(t, "part.jsonl"), "%s after %d bytes", name, length)
		}
		require.NoError(t, os.Remove("part.jsonl"))
	}
}

func TestStudyResultsFromDifferentBuild(t *testing.T) {
	t.Chdir(t.TempDir())
	mustCall(t, exitOK, shortStudy+"--results new.jsonl")
	writeLines(t, "old.jsonl", strings.Replace(textOf(t, "new.jsonl"), quorumlab.ID(), "old", 1))
	mustCall(t, exitUsage, "merge old.jsonl new.jsonl")
	requireRejected(t, shortStudy, "old.jsonl")

	writeLines(t, "old.jsonl", textOf(t, "old.jsonl"), `{"run":0,"failed":true}`+"\n")
	code, _, complaint := call("merge", "old.jsonl")
	assert.Equal(t, exitUnknown, code)
	assert.Contains(t, complaint, "it has failed with the build of quorumlab that wrote the files")
}
