package study

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

func TestIgnoredSettingComesFirst(t *testing.T) {
	testflags.OnlySlow(t)
	deaf := lab.Protocol{Name: "mine", Server: withSettingsOf(lab.Raft, lab.Settings{}).Server}
	obedient := lab.Protocol{Name: "yours", Server: func(servers []node.ID, machine func() rsm.StateMachine, s lab.Settings) node.Factory {
		return lab.Raft.Server(servers, machine, s)
	}}
	s := mustShorten(t, "steady servers=3 clients=1 duration=3s faults=crash,start=2s,target=leader")
	timeouts, latencies := Vary("election-timeout", "150ms", "400ms"), Vary("latency", "1ms", "2ms")
	for _, c := range []struct {
		vary, by Variable
		first    string
	}{
		{timeouts, Variable{}, "election-timeout has no effect on mine"},
		{latencies, timeouts, "election-timeout has no effect on mine"},
		{Vary("batching", "on", "off"), Variable{}, "batching has no effect on mine"},
		{latencies, Variable{}, ""},
	} {
		table := measured(t, Study{Scenario: s, Protocols: []lab.Protocol{obedient, deaf}, Vary: c.vary, By: c.by, Measure: []Measure{LongestGap}, Seeds: 3})
		text := strings.Join(strings.Fields(table.Summary()), " ")
		assert.True(t, strings.HasPrefix(text, c.first), text)
		assert.Equal(t, min(len(c.first), 1), strings.Count(text, "no effect"), text)
	}
}

func TestDefaultValueGetsNoNote(t *testing.T) {
	for settings, hasNote := range map[string]bool{
		"servers=5":              false,
		"loss=0 batching=on":     false,
		"election-timeout=150ms": false,
		"faults=none":            false,
		"backoff=on":             false,
		"backoff=off":            true,
	} {
		table := measured(t, Study{Scenario: mustShorten(t, "steady clients=1 duration=500ms "+settings), Protocols: onlyRaft, Seeds: 3})
		assert.Equal(t, hasNote, strings.Contains(table.Summary(), "no effect"), settings)
	}
}
