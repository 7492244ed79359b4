package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/links"
	"quorumlab/lab"
)

// This file opens the links and replay files of earlier releases. Each must keep its settings and
// faults. Its run may change, but then the user must be told.

// releasedRun is a release's record of a run.
type releasedRun struct {
	Link   string          `json:"link"`
	Replay json.RawMessage `json:"replay"` // the contents of the run's replay file
}

func TestReleasedReplayFiles(t *testing.T) {
	testflags.OnlySlow(t)
	dirs := []string{released, release03, release04, release05, release07, release08, release09, release015}
	for _, path := range releasedFiles(t, "*-[rs]*.json", dirs...) { // *-replay.json and *-shrunk.json
		t.Run(strings.TrimPrefix(path, released+"/"), func(t *testing.T) { checkReplayFile(t, path) })
	}
}

func TestReleasedReplaysOfLinks(t *testing.T) {
	testflags.OnlySlow(t)
	forReleasedRuns(t, builtInRunFiles(t), func(t *testing.T, saved releasedRun, _ lab.Replay) {
		path := filepath.Join(t.TempDir(), "replay.json")
		require.NoError(t, os.WriteFile(path, saved.Replay, 0o644))
		checkReplayFile(t, path)
	})
}

// checkReplayFile runs a replay of a built-in scenario and protocol.
func checkReplayFile(t *testing.T, path string) {
	replay, s, p, err := readReplay(path)
	require.NoError(t, err)
	got := replay.Run(s, p)
	requireReplayKept(t, textOf(t, path), got)

	// This file has 26 overlapping faults, and failed only with the timing of the clients of release 0.1.
	if path == filepath.Join(released, "steady-backup-1-replay.json") {
		assert.Contains(t, mustCall(t, exitOK, "replay "+path), "Recorded failure: history check: Linearizability. Current failure: none")
		for _, command := range []string{"shrink", "when"} {
			code, _, complaint := call(command, copyOfReleased(t, filepath.Base(path)))
			assert.Equal(t, exitUsage, code)
			assert.Contains(t, complaint, "although the replay recorded a failure")
		}
		return
	}
	assert.Equal(t, replay.Failure, got.Failure)
}

// The fingerprint in a file must decide whether the commands report a change.
func TestReleasedReplayReportsChange(t *testing.T) {
	playground, err := lab.ByName("playground")
	require.NoError(t, err)
	saved := lab.Run(playground, lab.Raft, 1).Freeze()
	path := filepath.Join(t.TempDir(), "replay.json")
	for _, fingerprint := range []string{saved.Fingerprint, "0123456789abcdef"} {
		changed := fingerprint != saved.Fingerprint
		edited := saved
		edited.Fingerprint = fingerprint
		require.NoError(t, edited.WriteFile(path))
		assert.Equal(t, changed, strings.Contains(mustCall(t, exitOK, "replay "+path), "different events"))

		var c cobra.Command
		var notes strings.Builder
		c.SetErr(&notes)
		_, _, err := openFile(&c, path, "", "")
		require.NoError(t, err)
		assert.Equal(t, changed, strings.Contains(notes.String(), "different events"))
	}
}

func TestReleasedLinks(t *testing.T) {
	testflags.OnlySlow(t)
	for _, path := range slices.Concat(releasedFiles(t, "links.jsonl", released, release03, release04), builtInRunFiles(t)) {
		for _, line := range linesOf(t, path) {
			var saved releasedRun
			require.NoError(t, json.Unmarshal([]byte(line), &saved))
			_, err := urlFragment([]string{"https://example.org/play/#" + saved.Link}, "")
			require.NoError(t, err, saved.Link)
			if saved.Replay != nil {
				t.Run(saved.Link, func(t *testing.T) { checkLink(t, saved) })
			}
		}
	}
}

// checkLink runs a link. If the link has an older version, the faults and configuration that the
// scenario generates may have changed, but those that the link lists must be part of the run.
func checkLink(t *testing.T, saved releasedRun) {
	link, err := recording.ParseLink(saved.Link)
	require.NoError(t, err)
	_, isTranslated := translatedLinks[saved.Link]
	if !isTranslated {
		assert.Equal(t, saved.Link, link.String())
	}
	code, out, note := call("run", saved.Link, "--json")
	require.Contains(t, []int{exitOK, exitViolation, exitUnknown}, code, note)
	assert.Contains(t, note, translatedLinks[saved.Link])

	want, got := jsonObject(t, saved.Replay), jsonObject(t, json.RawMessage(out))
	if link.Version == links.Version {
		assert.Empty(t, note)
		assert.Equal(t, want["fingerprint"], got["fingerprint"], "a changed run needs a new link version")
	} else {
		assert.Contains(t, note, "its run may have changed")
	}
	for _, field := range []string{"scenario", "protocol", "seed"} {
		assert.Equal(t, want[field], got[field], field)
	}
	if len(link.Faults) > 0 || strings.Contains(saved.Link, "set=faults=") || strings.Contains(saved.Link, ";faults=") {
		assert.Equal(t, want["schedule"], got["faults"])
	}
}

// translatedLinks maps each sample link whose settings are no longer valid to a part of its note.
var translatedLinks = map[string]string{
	"swarm/raft/5?v=4&set=probeFirst=true;theme=short":                                "probeFirst no longer exists",
	"swarm/paxos/6?v=4&set=promiseLast=true;slowRetransmit=true;theme=short":          "slowRetransmit no longer exists",
	"steady/raft/1?set=regions=Cloud+Edge:40ms;duration=1s":                           "Cloud is now called CloudX",
	"steady/paxos/1?set=regions=None+Edge:10ms:None-Edge=8ms;leader=Edge;duration=1s": "None is now called NoneX",
	"queue-simple/raft/1?set=burst=200;duration=1s":                                   "from 1s to 6s",
}

func builtInRunFiles(t *testing.T) []string {
	return releasedFiles(t, "runs.jsonl", release05, release06, release07, release08, release09, release010, release015, release016, release017, release018)
}

// forReleasedRuns starts a subtest for each line of the files.
func forReleasedRuns(t *testing.T, paths []string, check func(*testing.T, releasedRun, lab.Replay)) {
	var lines []string
	for _, path := range paths {
		lines = append(lines, linesOf(t, path)...)
	}
	require.NotEmpty(t, lines)
	for _, line := range lines {
		var saved releasedRun
		require.NoError(t, json.Unmarshal([]byte(line), &saved))
		replay, err := lab.ReadReplay(bytes.NewReader(saved.Replay))
		require.NoError(t, err, line)
		name := fmt.Sprintf("%s-%s-%d", replay.Scenario, replay.Protocol, replay.Seed)
		t.Run(name, func(t *testing.T) { check(t, saved, replay) })
	}
}

// translatedReplay rewrites the values in the samples of version 1 that are no longer valid.
var translatedReplay = strings.NewReplacer(
	"regions=Cloud+", "regions=CloudX+",
	"None+Edge:10ms:None-", "NoneX+Edge:10ms:NoneX-",
	`"burst=200","duration=1s"`, `"burst=200","duration=6s"`,
)

// requireReplayKept checks that got, the run of a replay file, has all the settings and faults in that
// file, and that DescribeRerun reports a change exactly if there is one.
func requireReplayKept(t *testing.T, file string, got *lab.Result) {
	require.NoError(t, got.Err)
	replay, err := lab.ReadReplay(strings.NewReader(file))
	require.NoError(t, err)
	want, now := jsonObject(t, json.RawMessage(translatedReplay.Replace(file))), jsonObject(t, got.Freeze())

	_, differs := replay.DescribeRerun(got)
	assert.Equal(t, want["fingerprint"] != now["fingerprint"] || replay.Failure != got.Failure, differs)

	if strings.Contains(file, `"burst=200","duration=1s"`) {
		want["duration"] = "6s"
	}
	for _, outcome := range []string{"version", "fingerprint", "failure", "sentences"} {
		delete(want, outcome)
	}
	for _, retired := range []string{"newSessions", "tracksMembers", "strictOnly", "abandons", "probeFirst", "promiseLast", "slowRetransmit"} {
		for _, object := range []any{want, want["config"], want["queueConfig"]} {
			fields, _ := object.(map[string]any)
			delete(fields, retired)
		}
	}
	requireFields(t, want, now, "replay")
}

// jsonObject returns a value in the form that requireFields compares.
func jsonObject(t *testing.T, value any) (object map[string]any) {
	text, err := json.Marshal(value)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &object))
	return object
}
