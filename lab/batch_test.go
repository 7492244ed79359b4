package lab_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

// shortSwarm returns a swarm scenario with short runs.
func shortSwarm(t *testing.T) lab.Scenario {
	s, err := lab.SwarmScenario(map[string]string{"duration": "300ms", "recovery": "3s"})
	require.NoError(t, err)
	return s
}

func ignoreProgress(*lab.Sweep) {}

// A sweep that is cancelled and then resumed must produce the same result as an uninterrupted one.
func TestBatchResumesAfterInterruption(t *testing.T) {
	testflags.OnlySlow(t)
	s := shortSwarm(t)
	batch := lab.Batch{First: 3, Count: 12}
	whole, err := lab.RunBatch(t.Context(), s, lab.Raft, batch, ignoreProgress)
	require.NoError(t, err)

	batch.Results = filepath.Join(t.TempDir(), "results.jsonl")
	ctx, cancel := context.WithCancel(t.Context())
	part, err := lab.RunBatch(ctx, s, lab.Raft, batch, func(w *lab.Sweep) {
		if w.Seeds == 5 {
			cancel()
		}
	})
	require.NoError(t, err)
	require.Less(t, part.Seeds, 12)
	assert.Equal(t, part.Seeds+1, countLines(t, batch.Results))

	// Simulate a process that was killed while writing a line.
	file, err := os.OpenFile(batch.Results, os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = file.WriteString(`{"scenario":"swarm","seed":1`)
	require.NoError(t, err)
	require.NoError(t, file.Close())

	runs := 0
	all, err := lab.RunBatch(t.Context(), s, lab.Raft, batch, func(*lab.Sweep) { runs++ })
	require.NoError(t, err)
	assert.Equal(t, whole, all)
	assert.Equal(t, 12-part.Seeds, runs, "completed seeds must not run again")
	assert.Equal(t, 13, countLines(t, batch.Results))

	again, err := lab.RunBatch(t.Context(), s, lab.Raft, batch, func(*lab.Sweep) { t.Error("a completed sweep must not run any seeds") })
	require.NoError(t, err)
	assert.Equal(t, whole, again)
}

func countLines(t *testing.T, path string) int {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return bytes.Count(text, []byte("\n"))
}

func TestShardsAddUpToWholeSweep(t *testing.T) {
	testflags.OnlySlow(t)
	s := shortSwarm(t)
	var seeds int
	var messages int
	for shard := 1; shard <= 3; shard++ {
		sweep, err := lab.RunBatch(t.Context(), s, lab.Paxos, lab.Batch{First: 1, Count: 7, Shard: shard, Shards: 3}, ignoreProgress)
		require.NoError(t, err)
		seeds += sweep.Seeds
		messages += sweep.Messages.Sent
	}
	assert.Equal(t, 7, seeds)
	assert.Equal(t, lab.RunSeeds(t.Context(), s, lab.Paxos, 1, 7, ignoreProgress).Messages.Sent, messages)
}

// A sweep that resumes from a results file must still describe the failures recorded there.
func TestFailuresAreKeptAfterResuming(t *testing.T) {
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	s = s.WithFaults(sim.Schedule{
		sim.Crash{Span: sim.Span{Start: 1}, Target: "S1+S2+S3"},
		sim.Heal{Instant: sim.At(time.Second), Target: "S4+S5+" + sim.Clients},
	})
	s.Due = 4 * time.Second // the surviving minority cannot respond by this deadline
	batch := lab.Batch{First: 1, Count: 2, Results: filepath.Join(t.TempDir(), "results.jsonl")}
	first, err := lab.RunBatch(t.Context(), s, lab.Paxos, batch, ignoreProgress)
	require.NoError(t, err)
	second, err := lab.RunBatch(t.Context(), s, lab.Paxos, batch, ignoreProgress)
	require.NoError(t, err)
	assert.Equal(t, first, second)
	assert.Equal(t, "Liveness", second.Failures[0].Invariant)
	assert.Len(t, second.Failures[0].Faults, 2)
}

func TestResumeRejectsMismatchedResultsFile(t *testing.T) {
	s := shortSwarm(t)
	dir := t.TempDir()
	path := filepath.Join(dir, "results.jsonl")
	batch := lab.Batch{First: 1, Count: 1, Results: path}
	_, err := lab.RunBatch(t.Context(), s, lab.Raft, batch, ignoreProgress)
	require.NoError(t, err)
	_, err = lab.RunBatch(t.Context(), s, lab.Paxos, batch, ignoreProgress)
	assert.ErrorContains(t, err, `protocol: the file contains results for "raft", not "paxos"`)
	steady, err := lab.ByName("steady")
	require.NoError(t, err)
	_, err = lab.RunBatch(t.Context(), steady, lab.Raft, batch, ignoreProgress)
	assert.ErrorContains(t, err, `scenario: the file contains results for "swarm", not "steady"`)
	other, err := lab.SwarmScenario(map[string]string{"duration": "400ms"})
	require.NoError(t, err)
	_, err = lab.RunBatch(t.Context(), other, lab.Raft, batch, ignoreProgress)
	assert.ErrorContains(t, err, "flags: ")

	text, err := os.ReadFile(path)
	require.NoError(t, err)
	for _, c := range []struct{ old, new, want string }{
		{`"version":2`, `"version":9`, "version: 9 is not supported"},
		{`"seed":1`, `"seed":"x"`, "line 2: seed: a JSON string is not allowed here; want a whole number that is not negative"},
		{`"seed":1`, `"faults":{"versoin":1},"seed":1`, `line 2: faults: unknown field "versoin"`},
		{`{"format"`, `{"farmat"`, "not a results file"},
	} {
		require.NoError(t, os.WriteFile(path, []byte(strings.Replace(string(text), c.old, c.new, 1)), 0o644))
		_, err = lab.RunBatch(t.Context(), s, lab.Raft, batch, ignoreProgress)
		assert.ErrorContains(t, err, c.want)
	}
	for _, theirs := range []string{"notes without an end", `{"format":"quorumlab sweep","version":2,"scenario":"steady"`} {
		require.NoError(t, os.WriteFile(path, []byte(theirs), 0o644))
		_, err = lab.RunBatch(t.Context(), s, lab.Raft, batch, ignoreProgress)
		assert.ErrorContains(t, err, "not a results file")
		kept, err := os.ReadFile(path)
		require.NoError(t, err)
		assert.Equal(t, theirs, string(kept))
	}
	require.NoError(t, os.WriteFile(path, text[:20], 0o644)) // as if killed while writing the header
	_, err = lab.RunBatch(t.Context(), s, lab.Raft, batch, ignoreProgress)
	assert.NoError(t, err)
	batch.Results = dir
	_, err = lab.RunBatch(t.Context(), s, lab.Raft, batch, ignoreProgress)
	assert.ErrorContains(t, err, dir)
	_, err = lab.RunBatch(t.Context(), s, lab.Raft, lab.Batch{Count: 3, Shard: 3, Shards: 2}, ignoreProgress)
	assert.ErrorContains(t, err, "shard: 3/2")
}

// Any program can summarise a results file, but only the program that created the file can resume
// its sweep.
func TestResumeRequiresSameProgram(t *testing.T) {
	steady, err := lab.ByName("steady")
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "results.jsonl")
	batch := lab.Batch{First: 4, Count: 2, Results: path, Program: "before a change"}
	before, err := lab.RunBatch(t.Context(), steady, lab.Raft, batch, ignoreProgress)
	require.NoError(t, err)
	for _, program := range []string{"after it", ""} {
		batch.Program = program
		_, err = lab.RunBatch(t.Context(), steady, lab.Raft, batch, ignoreProgress)
		assert.ErrorContains(t, err, "a different program wrote")
	}
	read, err := lab.ReadResults(path, steady, lab.Raft)
	require.NoError(t, err)
	assert.Equal(t, before, read)

	// A version 1 file is summarised, but its sweep is not resumed.
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	_, seeds, _ := strings.Cut(string(text), "\n")
	old := `{"format":"quorumlab sweep","version":1,"scenario":"steady","protocol":"raft","flags":"","commit":"abc"}` + "\n" + seeds + `{"seed":`
	require.NoError(t, os.WriteFile(path, []byte(old), 0o644))
	batch.Count = 5
	sweep, err := lab.RunBatch(t.Context(), steady, lab.Raft, batch, func(*lab.Sweep) { t.Error("a version 1 file must not be resumed") })
	require.NoError(t, err)
	assert.Equal(t, 2, sweep.Seeds)
	assert.Equal(t, "an earlier release, commit abc", sweep.WrittenBy)
	kept, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, old, string(kept))
}

// A sweep must not resume if its schedule file has the same name as before but different faults.
func TestResumeRequiresSameSchedule(t *testing.T) {
	testflags.OnlySlow(t)
	dir := t.TempDir()
	batch := lab.Batch{First: 1, Count: 1, Results: filepath.Join(dir, "results.jsonl")}
	run := func(target string) error {
		file := filepath.Join(dir, "faults (1).json")
		require.NoError(t, os.WriteFile(file, []byte(`{"version":1,"faults":[{"kind":"crash","start":"1s","end":"2s","target":"`+target+`"}]}`), 0o644))
		steady, err := lab.ByName("steady")
		require.NoError(t, err)
		steady, err = steady.WithScheduleFile(file)
		require.NoError(t, err)
		_, err = lab.RunBatch(t.Context(), steady, lab.Raft, batch, ignoreProgress)
		return err
	}
	require.NoError(t, run("S1"))
	require.NoError(t, run("S1"))
	assert.ErrorContains(t, run("S2"), "schedule: ")
}

// TestKilledBatch repeatedly kills a process in the middle of a sweep, and then completes the sweep.
// The results file must contain each seed exactly once.
func TestKilledBatch(t *testing.T) {
	const count = 16
	path := filepath.Join(t.TempDir(), "results.jsonl")
	batch := lab.Batch{First: 1, Count: count, Results: path}
	if child := subprocess.Input(); child != "" {
		batch.Results = child
		_, err := lab.RunBatch(t.Context(), shortSwarm(t), lab.Raft, batch, func(*lab.Sweep) { os.Stdout.WriteString("seed\n") })
		require.NoError(t, err)
		return
	}
	testflags.OnlySlow(t)
	for range 3 {
		child := subprocess.Test{Input: path}.Command(t)
		told, err := child.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, child.Start())
		_, err = told.Read(make([]byte, len("seed\nseed\n")))
		require.NoError(t, err)
		require.NoError(t, child.Process.Kill())
		_ = child.Wait() // Wait reports the kill as an error
	}
	sweep, err := lab.RunBatch(t.Context(), shortSwarm(t), lab.Raft, batch, ignoreProgress)
	require.NoError(t, err)
	assert.Equal(t, count, sweep.Seeds)
	assert.Equal(t, count+1, countLines(t, path))
	assert.Equal(t, lab.RunSeeds(t.Context(), shortSwarm(t), lab.Raft, 1, count, ignoreProgress), sweep)
}

func TestResultsFileRejectsSecondWriter(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("results files are not locked on Windows")
	}
	s, b := shortSwarm(t), lab.Batch{Count: 1, Results: filepath.Join(t.TempDir(), "results.jsonl")}
	var during error
	_, err := lab.RunBatch(t.Context(), s, lab.Raft, b, func(*lab.Sweep) { _, during = lab.RunBatch(t.Context(), s, lab.Raft, b, nil) })
	require.NoError(t, err)
	assert.ErrorContains(t, during, "another process is writing to this file")
	_, err = lab.RunBatch(t.Context(), s, lab.Raft, b, nil)
	assert.NoError(t, err)
}
