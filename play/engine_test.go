package play

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

// call calls an engine and decodes the result.
func call[R any](t *testing.T, e *Engine, name string, arguments any) (result R) {
	input, err := json.Marshal(arguments)
	require.NoError(t, err)
	output, err := e.Call(name, input)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(output, &result))
	return result
}

func TestLinkReproducesScenarioRun(t *testing.T) {
	testflags.OnlySlow(t)
	var e Engine
	r := call[recording.Recording](t, &e, "run", map[string]string{"link": "leader-crash/raft/7?v=8&at=election:2"})
	s, err := lab.ByName("leader-crash")
	require.NoError(t, err)
	assert.Equal(t, fmt.Sprintf("%016x", lab.Run(s, lab.Raft, 7).Fingerprint), r.Fingerprint)

	d := call[recording.Detail](t, &e, "detail", map[string]any{"link": r.Link, "first": r.Position.Event, "last": r.Position.Event})
	require.Len(t, d.Events, 1)
	assert.Equal(t, r.Position.At, d.Events[0].At)
	require.NotEmpty(t, d.States)
	assert.Equal(t, "leader", d.States[0].View.Role)
}

// The engine returns empty lists rather than null, so that the page's scripts need no null checks.
func TestNoListIsNull(t *testing.T) {
	var e Engine
	for _, name := range []string{"run", "detail", "catalogue"} {
		result := call[map[string]any](t, &e, name, map[string]any{"link": "duels/synod/1?v=8", "first": 1, "last": 1})
		for field, value := range result {
			assert.True(t, value != nil || field == "broken", "%s: %s", name, field)
		}
	}
}

// A note's text omits the protocol's name, because the page already shows it.
func TestNotesOmitProtocolName(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("minority-partition")
	require.NoError(t, err)
	notes := slices.DeleteFunc(recording.Record(s, lab.Raft, 1).Marks, func(m recording.Mark) bool { return m.Kind != "note" })
	require.NotEmpty(t, notes)
	assert.Equal(t, "S1 steps down because it cannot reach a quorum", notes[0].Text)
}

// The page keeps a run while its engine restarts, so details must not depend on the engine's earlier calls.
func TestDetailAfterRestart(t *testing.T) {
	const input = `{"link":"queue-simple/raft/1?v=8&set=duration=2s","first":1,"last":200}`
	var original, restarted Engine
	_, err := original.Call("run", []byte(input))
	require.NoError(t, err)
	want, err := original.Call("detail", []byte(input))
	require.NoError(t, err)
	got, err := restarted.Call("detail", []byte(input))
	require.NoError(t, err)
	assert.Equal(t, string(want), string(got))
}
