package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/play"
)

// This file reproduces runs from releases 0.5 to 0.10 using their links and replay files, with
// both values of the terms setting.

// releasedRun is a release's record of a run.
type releasedRun struct {
	Link    string          `json:"link,omitempty"`
	Verdict string          `json:"verdict"`
	Options map[string]any  `json:"options"` // the fields of lab.Settings
	World   any             `json:"world"`
	Replay  json.RawMessage `json:"replay"` // the contents of the run's replay file
}

func TestReleasedRunsFromLinks(t *testing.T) {
	testflags.OnlySlow(t)
	forReleasedRuns(t, builtInRunFiles(t), func(t *testing.T, want releasedRun, _ lab.Replay) {
		link, err := play.ParseLink(want.Link)
		require.NoError(t, err)
		s, p, err := link.Setting()
		require.NoError(t, err)
		requireReleasedRun(t, want, lab.Run(s, p, link.Seed))
	})
}

func TestReleasedRunsFromReplays(t *testing.T) {
	testflags.OnlySlow(t)
	forReleasedRuns(t, builtInRunFiles(t), func(t *testing.T, want releasedRun, replay lab.Replay) {
		s, err := lab.ByName(replay.Scenario)
		require.NoError(t, err)
		p, err := lab.ProtocolByName(replay.Protocol)
		require.NoError(t, err)
		requireReleasedRun(t, want, replay.Run(s, p))
	})
}

func builtInRunFiles(t *testing.T) []string {
	return releasedFiles(t, "runs.jsonl", release05, release06, release07, release08, release09, release010)
}

// forReleasedRuns starts a subtest for each line of the files.
func forReleasedRuns(t *testing.T, paths []string, check func(*testing.T, releasedRun, lab.Replay)) {
	var lines []string
	for _, path := range paths {
		lines = append(lines, linesOf(t, path)...)
	}
	require.NotEmpty(t, lines)
	for _, line := range lines {
		var want releasedRun
		require.NoError(t, json.Unmarshal([]byte(line), &want))
		replay, err := lab.ReadReplay(bytes.NewReader(want.Replay))
		require.NoError(t, err, line)
		name := fmt.Sprintf("%s-%s-%d", replay.Scenario, replay.Protocol, replay.Seed)
		t.Run(name, func(t *testing.T) { check(t, want, replay) })
	}
}

// mayChangeTiming reports whether a protocol's fingerprints may change in a later release. For
// any other protocol, a changed fingerprint means that the clients or the simulator no longer
// behave as before.
func mayChangeTiming(protocol string) bool {
	return protocol == "raft" || protocol == "paxos"
}

func requireReleasedRun(t *testing.T, want releasedRun, got *lab.Result) {
	require.NoError(t, got.Err)
	require.Equal(t, want.Verdict, got.Verdict.String(), got.Violation)
	requireFields(t, want.Options, jsonObject(t, optionsOfRun(got)), "options")
	requireFields(t, want.World, jsonObject(t, got.Scenario.World), "world")
	requireReleasedReplay(t, want.Replay, got)
}

// requireReleasedReplay compares a run with a replay file, ignoring the prose fields.
func requireReleasedReplay(t *testing.T, file json.RawMessage, got *lab.Result) {
	want := jsonObject(t, file)
	delete(want, "sentences")
	if failure, ok := want["failure"].(map[string]any); ok {
		delete(failure, "violation")
	}
	if mayChangeTiming(got.Protocol.Name) {
		delete(want, "fingerprint")
	}
	requireFields(t, want, jsonObject(t, got.Freeze()), "replay")
}

// optionsOfRun returns the run's settings by field name. It uses reflection, because the JSON
// encoding of lab.Settings omits several fields.
func optionsOfRun(r *lab.Result) map[string]any {
	options := make(map[string]any)
	for field, value := range reflect.ValueOf(r.Scenario.Settings).Fields() {
		if field.IsExported() {
			options[field.Name] = value.Interface()
		}
	}
	return options
}

// jsonObject returns a value in the form that requireFields compares.
func jsonObject(t *testing.T, value any) (object map[string]any) {
	text, err := json.Marshal(value)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &object))
	return object
}
