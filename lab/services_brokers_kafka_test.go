package lab_test

import (
	"bytes"
	"encoding/json"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/lookup"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

func TestKafkaSwarm(t *testing.T) {
	s, err := lab.ByName("kafka-swarm")
	require.NoError(t, err)
	for _, p := range lab.Protocols() {
		for seed := range uint64(testflags.Amount(1, 20)) {
			r := lab.Run(s, p, seed+1)
			require.Equal(t, linearizability.VerdictOK, r.Verdict, "%s, seed %d: %s", p.Name, seed+1, r.Violation)
		}
	}
}

// A kafka-swarm replay file stores only the general swarm configuration, so the replay must take
// its workload from the scenario.
func TestKafkaReplay(t *testing.T) {
	s, err := lab.ByName("kafka-swarm")
	require.NoError(t, err)
	r := lab.Run(s, lab.Raft, 1)
	text, err := json.Marshal(r.Freeze())
	require.NoError(t, err)
	f, err := lab.ReadReplay(bytes.NewReader(text))
	require.NoError(t, err)
	base, p, err := lookup.Replay(f)
	require.NoError(t, err)
	assert.Equal(t, r.Fingerprint, f.Run(base, p).Fingerprint)
}

// In this run, a server exits while applying a command, because it cannot read a record file.
func TestKafkaExitWhileApplying(t *testing.T) {
	testflags.OnlySlow(t)
	const seed = 51
	s, err := lab.ByName("kafka-swarm")
	require.NoError(t, err)
	r := lab.Run(s, lab.Raft, seed)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)

	exitedInApply := false
	_, err = lab.Measure(s, lab.Raft, seed, func(w *sim.World) {
		w.Observe(sim.ObserverFunc(func(*sim.Event) {
			exitedInApply = exitedInApply || bytes.Contains(debug.Stack(), []byte("rsm.(*Executor).Apply("))
		}), sim.Exited)
	})
	require.NoError(t, err)
	assert.True(t, exitedInApply, "the run no longer exits during Apply; choose another seed")
}
