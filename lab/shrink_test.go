package lab_test

import (
	"context"
	"encoding/json"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/naive"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// primaryBackup is an implementation that tolerates few faults.
var primaryBackup = lab.Protocol{
	Name: "naive",
	Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return naive.New(env, servers, machine()) }
	},
}

// manyFaults is a run of 300 faults that fails.
func manyFaults(t *testing.T, p lab.Protocol) (lab.Scenario, lab.Replay) {
	s, err := lab.SwarmScenario(map[string]string{
		"duration": "8s", "crash": "200ms/100ms", "partition": "100ms/50ms", "pause": "100ms/50ms",
		"disturbance": "100ms/50ms", "servers": "5", "clients": "3", "think": "20ms", "openRate": "0",
	})
	require.NoError(t, err)
	h := lab.Hunt(t.Context(), s, []lab.Protocol{p}, 1, lab.Budget{Runs: 100}, func(c lab.Class) bool { return true })
	require.NotNil(t, h.Caught)
	f := h.Caught.Freeze()
	require.Greater(t, len(f.Schedule), 250)
	return s, f
}

func TestShrink(t *testing.T) {
	testflags.OnlySlow(t)
	p := primaryBackup
	s, f := manyFaults(t, p)
	stages := map[string]bool{}
	small, done, err := lab.Shrink(t.Context(), f, s, p, lab.Budget{Runs: 1500}, func(s lab.Shrinking) { stages[s.Stage] = true })
	require.NoError(t, err)
	assert.Equal(t, f.Failure, small.Failure)
	assert.LessOrEqual(t, len(small.Schedule), 5)
	assert.LessOrEqual(t, small.Servers, f.Servers)
	assert.LessOrEqual(t, done.Runs, 1500+runtime.GOMAXPROCS(0))
	assert.True(t, stages["faults"])
	t.Logf("%d of %d faults, %d servers, %d clients, %d operations, %d runs, %.1f s of CPU\n%v",
		len(small.Schedule), len(f.Schedule), small.Servers, done.Clients, done.Operations, done.Runs, done.CPUSeconds, small.Schedule)

	r := small.Run(s, p)
	assert.Equal(t, small.Failure, r.Failure)
	assert.Equal(t, small.Fingerprint, r.Summary().Fingerprint)
}

// TestShrinkDoesNotDependOnCores compares what one core finds with what several do.
func TestShrinkDoesNotDependOnCores(t *testing.T) {
	testflags.OnlySlow(t)
	p := primaryBackup
	s, f := manyFaults(t, p)
	shrunk := func(cores int) string {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cores))
		small, _, err := lab.Shrink(t.Context(), f, s, p, lab.Budget{Runs: 30}, func(lab.Shrinking) {})
		require.NoError(t, err)
		text, err := json.Marshal(small)
		require.NoError(t, err)
		return string(text)
	}
	assert.JSONEq(t, shrunk(1), shrunk(3))
}

func TestShrinkRefuses(t *testing.T) {
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	f := lab.Run(s, lab.Raft, 1).Freeze()
	_, _, err = lab.Shrink(t.Context(), f, s, lab.Raft, lab.Budget{}, func(lab.Shrinking) {})
	assert.ErrorContains(t, err, "does not fail")

	f.Schedule = sim.Schedule{
		sim.Crash{Span: sim.Span{Start: 1}, Target: "S1+S2+S3"},
		sim.Heal{Instant: sim.At(time.Second), Target: "S4+S5+" + sim.Clients},
	}
	s.Due = 4 * time.Second // more than a minority can do
	f.Duration = 5 * time.Second
	f.Failure = lab.Class{Judge: lab.Inside, Invariant: "Log Matching"}
	_, _, err = lab.Shrink(t.Context(), f, s, lab.Raft, lab.Budget{}, func(lab.Shrinking) {})
	assert.ErrorContains(t, err, "fails with liveness check: Liveness, but the replay expects invariant check: Log Matching")

	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	f.Failure = lab.Class{}
	small, done, err := lab.Shrink(cancelled, f, s, lab.Raft, lab.Budget{}, func(lab.Shrinking) {})
	require.NoError(t, err)
	assert.Equal(t, f.Schedule, small.Schedule)
	assert.Zero(t, done.Runs)
}
