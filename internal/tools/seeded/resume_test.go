package seeded

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/shard"
)

func textOf(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

// saveRuns appends the runs that the results file does not contain yet, and returns how many it added.
func saveRuns(t *testing.T, path string, runs ...*outcome) (added int) {
	file, err := partOf(1, 1).Open(path)
	require.NoError(t, err)
	defer file.Close()
	require.NoError(t, file.begin(passed("a").Tests))
	o := Options{Results: file, Command: func(string, string, uint64, ...string) string { return "again" }}
	s := &sweep{Options: o, tallies: []*tally{{test: &test{binary: &binary{}, options: o}}}}
	for _, run := range runs {
		if id := (runID{Seed: run.seed}); file.earlier.runs[id] == nil {
			require.NoError(t, s.save(id, run, ""))
			added++
		}
	}
	return added
}

func TestShardResumesAfterTruncationAtAnyByte(t *testing.T) {
	path := filepath.Join(t.TempDir(), "part.jsonl")
	runs := []*outcome{{seed: 1}, {seed: 2, cause: violation("a.go:1", "no leader")}, {seed: 3, skipped: true}}
	saveRuns(t, path, runs...)
	whole := textOf(t, path)
	for length := range len(whole) {
		require.NoError(t, os.WriteFile(path, []byte(whole[:length]), 0o644))
		saved := strings.Count(whole[:length], "}}")
		if strings.Contains(whole[:length], "\n") {
			merged, err := Merge([]string{path})
			require.NoError(t, err)
			require.Len(t, merged.Missing, 1)
			require.Equal(t, saved >= 2, merged.Verdict == VerdictViolation, "after %d bytes", length)
		}
		require.Equal(t, len(runs)-saved, saveRuns(t, path, runs...), "after %d bytes", length)
		require.Equal(t, whole, textOf(t, path), "after %d bytes", length)
	}
}

func TestShardRepeatsRunsWithoutVerdict(t *testing.T) {
	path := filepath.Join(t.TempDir(), "part.jsonl")
	saveRuns(t, path, &outcome{seed: 1, cause: unknown("the test process was killed externally")})
	assert.Equal(t, 1, saveRuns(t, path, &outcome{seed: 1}))
}

func TestShardIsFinishedOnlyWithVerdict(t *testing.T) {
	for verdict, finished := range map[string]bool{VerdictOK: true, VerdictViolation: true, VerdictUnknown: false} {
		report := passed("a")
		report.Tests[0].Verdict = verdict
		file, err := partOf(1, 1).Open(saveParts(t, 1, report)[0])
		require.NoError(t, err)
		assert.Equal(t, finished, file.finalReport() != nil, verdict)
		require.NoError(t, file.Close())
	}
}

func TestSeedThatPassesAndFailsIsSavedAsFailed(t *testing.T) {
	good, bad := &outcome{seed: 1}, &outcome{seed: 1, cause: violation("", "no leader")}
	for _, runs := range [][]*outcome{{good, bad}, {bad, good}} {
		path := filepath.Join(t.TempDir(), "part.jsonl")
		saveRuns(t, path, runs...)
		merged, err := Merge([]string{path})
		require.NoError(t, err)
		require.Equal(t, VerdictViolation, merged.Verdict)
		assert.Equal(t, "again", merged.Tests[0].Causes[0].Command)
	}
}

func TestShardRejectsFileFromDifferentCommand(t *testing.T) {
	path := saveParts(t, 2, passed("a"))[0]
	before := textOf(t, path)
	for name, change := range map[string]func(*Part){
		"program":   func(p *Part) { p.Program = "other" },
		"plan":      func(p *Part) { p.Plan = []string{"test", "paxos"} },
		"arguments": func(p *Part) { p.Arguments = nil },
		"shards":    func(p *Part) { p.Shards = 3 },
		"code":      func(p *Part) { p.Report = passed("b") },
	} {
		part := partOf(1, 2)
		change(&part)
		assert.ErrorContains(t, part.save(path), "choose a new file", name)
		assert.Equal(t, before, textOf(t, path), name)
	}
}

func TestResultsFileIsReusableIfShardNeverStarted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "part.jsonl")
	mistyped, err := Part{Plan: []string{"test", "rfat"}, Shard: 1, Shards: 1}.Open(path)
	require.NoError(t, err)
	if runtime.GOOS != "windows" {
		assert.ErrorIs(t, partOf(1, 1).save(path), shard.ErrLocked)
	}
	require.NoError(t, mistyped.Close())
	assert.NoError(t, partOf(1, 1).save(path))
}

// The test interrupts a shard repeatedly, as a batch scheduler with a time limit would.
func TestResumedShardMatchesUninterruptedRun(t *testing.T) {
	o := options(t, "flaky")
	o.Run = "TwoLocks|LockOrder|RandomTimeouts"
	o.Seeds = 30
	o.AllOutput = true
	o.Workers = 1
	whole, err := Test(t.Context(), o)
	require.NoError(t, err)
	require.Equal(t, VerdictViolation, whole.Verdict)

	path := filepath.Join(t.TempDir(), "part.jsonl")
	attempt := func(maxRuns int) *Report {
		t.Setenv("XDG_CACHE_HOME", t.TempDir())
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		o.Progress = func(_ string, done, _ int) {
			if done == maxRuns {
				stop()
			}
		}
		o.Results, err = partOf(1, 1).Open(path)
		require.NoError(t, err)
		defer o.Results.Close()
		report, err := Test(ctx, o)
		require.NoError(t, err)
		return report
	}
	require.True(t, attempt(40).Interrupted)
	require.True(t, attempt(40).Interrupted)
	assert.JSONEq(t, asJSON(t, whole), asJSON(t, attempt(1000)))
	finished := textOf(t, path)
	assert.Equal(t, 90, strings.Count(finished, `{"run":`), "no run may be executed twice")
	assert.JSONEq(t, asJSON(t, whole), asJSON(t, attempt(1)))
	assert.Equal(t, finished, textOf(t, path))

	merged, err := Merge([]string{path})
	require.NoError(t, err)
	assert.JSONEq(t, asJSON(t, whole), asJSON(t, merged))
}
