package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

// mustCall runs a command line, requires the given exit code, and returns the output.
func mustCall(t *testing.T, want int, line string) string {
	t.Helper()
	code, out, errOut := call(wordsOf(line)...)
	require.Equal(t, want, code, "%s\n%s%s", line, out, errOut)
	return out
}

// runSuggestedCommands runs the commands that merge printed for the missing shards.
func runSuggestedCommands(t *testing.T, out string, parts int) {
	t.Helper()
	commands := regexp.MustCompile(`quorumlab ((run|compare) .* --results .*)`).FindAllStringSubmatch(out, -1)
	require.Len(t, commands, parts, out)
	for _, command := range commands {
		mustCall(t, exitOK, strings.ReplaceAll(command[1], "'", ""))
	}
}

// linesOf returns the lines of a file, including their line endings.
func linesOf(t *testing.T, path string) []string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return slices.Collect(strings.Lines(string(text)))
}

func writeLines(t *testing.T, path string, lines ...string) {
	require.NoError(t, os.WriteFile(path, []byte(strings.Join(lines, "")), 0o600))
}

// cutLastLine truncates a file's last line, as if the writer had been killed in mid-write.
func cutLastLine(t *testing.T, path string) {
	text := strings.Join(linesOf(t, path), "")
	writeLines(t, path, text[:len(text)-20])
}

func TestMergeFindsMissingSeeds(t *testing.T) {
	testflags.OnlySlow(t)
	t.Chdir(t.TempDir())
	const sweep = "run steady --protocol raft --set duration=500ms --seed 5 --seeds 6 "
	t.Setenv("SLURM_ARRAY_TASK_ID", "1")
	mustCall(t, exitOK, sweep+"--shard auto/3 --results part-1.jsonl")
	mustCall(t, exitOK, sweep+"--shard 3/3 --results part-3.jsonl")
	cutLastLine(t, "part-3.jsonl")
	require.NoError(t, os.WriteFile("part-2.jsonl", nil, 0o600))

	const merge = "merge part-1.jsonl part-2.jsonl part-3.jsonl"
	out := mustCall(t, exitUnknown, merge)
	assert.Contains(t, out, "Shard 2/3 is missing 2 of its seeds")
	assert.Contains(t, out, "Shard 3/3 is missing 1 of its seeds")
	runSuggestedCommands(t, out, 2)

	mustCall(t, exitOK, sweep+"--results whole.jsonl")
	assert.Equal(t, mustCall(t, exitOK, "merge --json whole.jsonl"), mustCall(t, exitOK, merge+" --json"))
}

func TestResumedSweepUsesLatestSeedRange(t *testing.T) {
	t.Chdir(t.TempDir())
	const sweep = "run steady --protocol raft --set duration=500ms --results sweep.jsonl --seeds "
	mustCall(t, exitOK, sweep+"1")
	mustCall(t, exitOK, sweep+"2")
	cutLastLine(t, "sweep.jsonl")
	mustCall(t, exitUnknown, "merge sweep.jsonl")
	mustCall(t, exitOK, sweep+"1")
	mustCall(t, exitOK, "merge sweep.jsonl")
}

func TestMergeAcceptsResultsWithoutShardPlan(t *testing.T) {
	assert.Contains(t, mustCall(t, exitOK, "merge "+sweepFile(t, 2, 0)), "no plan")
}

func TestMergedStudyMatchesUnshardedStudy(t *testing.T) {
	testflags.OnlySlow(t)
	t.Chdir(t.TempDir())
	const compare = "compare steady --vary servers=3,5 --measure p50,throughput --set duration=1s --seeds 3 "
	mustCall(t, exitOK, compare+"--shard 1/3 --results part-1.jsonl")
	mustCall(t, exitOK, compare+"--shard 3/3 --results part-3.jsonl")
	cutLastLine(t, "part-3.jsonl")
	runSuggestedCommands(t, mustCall(t, exitUnknown, "merge part-1.jsonl part-3.jsonl"), 2)
	assert.Equal(t, mustCall(t, exitOK, compare+"--json"), mustCall(t, exitOK, "merge part-3.jsonl part-2.jsonl part-1.jsonl --json"))

	mustCall(t, exitUsage, compare+"--shard 2/3 --results part-1.jsonl")
	mustCall(t, exitUsage, compare+"--shard 2/3")
	mustCall(t, exitOK, compare+"--seed 9 --shard 2/3 --results other.jsonl")
	mustCall(t, exitUsage, "merge part-1.jsonl other.jsonl part-3.jsonl")
}

func TestMergedStudyReportsShardViolation(t *testing.T) {
	t.Chdir(t.TempDir())
	const compare = "compare leader-crash --protocol backup --measure p50 --seeds 10 "
	mustCall(t, exitViolation, compare+"--results part.jsonl")
	assert.Equal(t, mustCall(t, exitViolation, compare), mustCall(t, exitViolation, "merge part.jsonl"))
}

// These commands are as short as possible, to keep the tests fast.
const (
	shortSweep = "run steady --protocol raft --set duration=200ms "
	shortStudy = "compare steady --protocol raft --measure throughput --set duration=200ms --seeds 3 "
)

// With --for, the presence of some results does not prove that a shard ran to completion, so
// merge must detect a shard that was killed or interrupted.
func TestMergeRequiresTimedShardToFinish(t *testing.T) {
	t.Chdir(t.TempDir())
	const merge = "merge part-1.jsonl part-2.jsonl"
	mustCall(t, exitOK, shortSweep+"--seeds 4 --for 1h --shard 1/2 --results part-1.jsonl")
	mustCall(t, exitOK, shortSweep+"--seeds 4 --for 1h --shard 2/2 --results part-2.jsonl")
	mustCall(t, exitOK, merge)

	killed := linesOf(t, "part-2.jsonl")[:2]
	writeLines(t, "part-2.jsonl", killed...)
	out := mustCall(t, exitUnknown, merge)
	assert.Contains(t, out, "Shard 2/2 did not run for its full duration")
	runSuggestedCommands(t, out, 1)
	mustCall(t, exitOK, merge)

	writeLines(t, "part-2.jsonl", killed...)
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	s, err = s.With("duration=200ms")
	require.NoError(t, err)
	interrupted, stop := context.WithCancel(t.Context())
	stop()
	batch := lab.Batch{First: 1, Count: 4, For: time.Hour, Shard: 2, Shards: 2, Results: "part-2.jsonl", Program: quorumlab.ID()}
	_, err = lab.RunBatch(interrupted, s, lab.Raft, batch, nil)
	require.NoError(t, err)
	mustCall(t, exitUnknown, merge)

	mustCall(t, exitOK, shortSweep+"--seeds 4 --for 1ns --shard 2/2 --results part-2.jsonl")
	mustCall(t, exitOK, merge)
}

// Whatever is wrong with the second shard's file, the command that merge prints must complete
// that shard.
func TestSuggestedCommandCompletesShard(t *testing.T) {
	testflags.OnlySlow(t)
	for name, command := range map[string]string{"sweep": shortSweep + "--seeds 2 ", "study": shortStudy} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			mustCall(t, exitOK, command+"--shard 1/2 --results part-1.jsonl")
			first := linesOf(t, "part-1.jsonl")
			for accident, lines := range map[string][]string{
				"truncated in the format field": {first[0][:5]},
				"truncated later in the header": {first[0][:40]},
				"duplicate of shard 1":          first,
			} {
				folder := t.TempDir()
				writeLines(t, filepath.Join(folder, "part-1.jsonl"), first...)
				writeLines(t, filepath.Join(folder, "part-2.jsonl"), lines...)
				t.Chdir(folder)
				t.Log(accident)
				runSuggestedCommands(t, mustCall(t, exitUnknown, "merge part-2.jsonl part-1.jsonl"), 1)
				all, err := filepath.Glob("part-*.jsonl")
				require.NoError(t, err)
				mustCall(t, exitOK, "merge --json "+strings.Join(all, " "))
			}
		})
	}
}

func TestSuggestedCommandDoesNotReuseAnotherSweepsFile(t *testing.T) {
	t.Chdir(t.TempDir())
	mustCall(t, exitOK, shortSweep+"--seeds 2 --shard 1/2 --results part-1.jsonl")
	mustCall(t, exitOK, shortSweep+"--protocol paxos --seeds 1 --results part-2.jsonl")
	runSuggestedCommands(t, mustCall(t, exitUnknown, "merge part-1.jsonl part-2.jsonl"), 1)

	writeLines(t, "joined.jsonl", append(linesOf(t, "part-1.jsonl")[:1], linesOf(t, "part-2.jsonl")...)...)
	assert.NotContains(t, mustCall(t, exitUnknown, "merge joined.jsonl"), "--results joined.jsonl")
}

// Result files from an earlier sweep may remain after the code changes, so merge points out
// that a different build wrote them.
func TestMergeReportsResultsFromDifferentBuild(t *testing.T) {
	t.Chdir(t.TempDir())
	mustCall(t, exitOK, shortSweep+"--seeds 1 --results sweep.jsonl")
	assert.NotContains(t, mustCall(t, exitOK, "merge sweep.jsonl"), "different build")
	lines := linesOf(t, "sweep.jsonl")
	writeLines(t, "sweep.jsonl", strings.Replace(lines[0], quorumlab.ID(), "old", 1), lines[1])
	assert.Contains(t, mustCall(t, exitOK, "merge sweep.jsonl"), "different build")
}

// Neither reordering nor concatenating the result files may turn a failure into a pass.
func TestMergedStudyNeverHidesFailure(t *testing.T) {
	t.Chdir(t.TempDir())
	mustCall(t, exitOK, shortStudy+"--shard 1/2 --results 1.jsonl")
	mustCall(t, exitOK, shortStudy+"--shard 2/2 --results 2.jsonl")
	mustCall(t, exitOK, shortStudy+"--seed 9 --shard 2/2 --results other.jsonl")
	first := linesOf(t, "1.jsonl")

	writeLines(t, "failed.jsonl", first[0], `{"run":0,"failed":true}`+"\n")
	writeLines(t, "differs.jsonl", first[0], regexp.MustCompile(`"fingerprint":\d+`).ReplaceAllString(first[1], `"fingerprint":1`))
	for _, file := range []string{"failed.jsonl", "differs.jsonl"} {
		mustCall(t, exitUnknown, "merge "+file+" 1.jsonl 2.jsonl")
		mustCall(t, exitUnknown, "merge 1.jsonl 2.jsonl "+file)
	}

	writeLines(t, "joined.jsonl", append(linesOf(t, "other.jsonl"), first...)...)
	mustCall(t, exitUsage, "merge joined.jsonl")
	writeLines(t, "joined.jsonl", slices.Concat(first, []string{"\r\n"}, linesOf(t, "2.jsonl"))...)
	mustCall(t, exitOK, "merge joined.jsonl")
	mustCall(t, exitUsage, shortStudy+"--shard 1/2 --results joined.jsonl")

	code, _, complaint := call("merge", sweepFile(t, 1, 0), "1.jsonl")
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, complaint, "merge them separately")
}

func TestTestCommandWritesNoResultsOnBadFlag(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, bad := range []string{"--run (", "--seeds 2 --shard 1/3"} {
		mustCall(t, exitUsage, "test --results part.jsonl "+bad)
		assert.NoFileExists(t, "part.jsonl")
	}
}

// This test builds the manual's sample output directly, because obtaining it from a command
// would require a program that changes between two sweeps.
func TestDocumentedFixProgress(t *testing.T) {
	failure := lab.OpenFailure{Class: lab.Class{Judge: "live", Invariant: "Liveness"}, Rate: lab.RateOf(4, 100), Clean: 50, Highest: 50}
	var printed strings.Builder
	printField(&printed, "earlier", failure.Progress())
	assert.Contains(t, strings.Join(linesOf(t, filepath.Join(root(t), "docs/reference/sweeps.md")), ""), printed.String())
}

func TestShardCountsOnlyItsOwnSeeds(t *testing.T) {
	testflags.OnlySlow(t)
	t.Chdir(t.TempDir())
	mustCall(t, exitOK, shortSweep+"--seeds 6 --results sweep.jsonl")
	out := mustCall(t, exitOK, shortSweep+"--seed 3 --seeds 3 --shard 2/2 --results sweep.jsonl")
	assert.Contains(t, out, "1 seed starting at 4: 1 ok")
	assert.Regexp(t, `shard +2/2`, out)
}

func TestShardDescribesItsSeeds(t *testing.T) {
	testflags.OnlySlow(t)
	t.Chdir(t.TempDir())
	for _, flags := range []string{"--seeds 9 --shard 2/3", ""} { // without --seeds, the command only reads the file
		dir := t.TempDir()
		out := mustCall(t, exitOK, shortSweep+flags+" --results sweep.jsonl --out "+dir)
		assert.Contains(t, out, "3 of the seeds from 2 to 8: 3 ok")
		assert.Contains(t, textOf(t, filepath.Join(dir, "steady-raft-9-seeds-from-2.svg")), "--seed 1 --seeds 9 --shard 2/3")
	}
}
