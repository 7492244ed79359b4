package maelstrom

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
)

// savedRun performs a short run on correct nodes, and returns its options and its replay.
func savedRun(t *testing.T, workload string) (Options, lab.Replay) {
	o := small(workload)
	o.TimeLimit = 0.5
	r, _ := runFakesOnce(t, o, correct)
	return o, r.Freeze()
}

// withReplayFile returns options that replay r from a file of the given version.
func withReplayFile(t *testing.T, o Options, r lab.Replay, version int) Options {
	o.Replay = filepath.Join(t.TempDir(), "replay.json")
	require.NoError(t, r.WriteFile(o.Replay))
	text, err := os.ReadFile(o.Replay)
	require.NoError(t, err)
	text = regexp.MustCompile(`^\{\s*"version": \d+`).ReplaceAll(text, fmt.Appendf(nil, `{"version": %d`, version))
	require.NoError(t, os.WriteFile(o.Replay, text, 0o644))
	return o
}

func TestReplayFilesOfAllReleasesOpen(t *testing.T) {
	for _, c := range []struct {
		name, workload, suffix string
		version                int
		warns                  bool
	}{
		{"current", "lin-kv", "", 2, false},
		{"release 0.15", "lin-kv", ", mix 2", 2, false},
		{"release 0.4", "kafka", ", mix 2", 1, false},
		{"release 0.3", "lin-kv", "", 1, true},
		{"release 0.3", "g-counter", "", 1, true},
		{"release 0.3", "kafka", "", 1, true},
		{"release 0.3", "echo", "", 1, false}, // this workload's operations have not changed
	} {
		t.Run(c.name+"/"+c.workload, func(t *testing.T) {
			o, replay := savedRun(t, c.workload)
			require.NotContains(t, replay.Scenario, "mix")
			replay.Scenario += c.suffix
			report, text := runFakes(t, withReplayFile(t, o, replay, c.version), correct)
			assert.Equal(t, replay.Fingerprint, report.Fingerprint)
			assert.Equal(t, c.warns, strings.Contains(text, "may differ from the recorded run"), text)
			assert.NotContains(t, text, "The replay ran")
		})
	}
}

func TestChangedReplayIsReported(t *testing.T) {
	o, saved := savedRun(t, "lin-kv")

	otherEvents := saved
	otherEvents.Fingerprint = "0123456789abcdef"
	_, text := runFakes(t, withReplayFile(t, o, otherEvents, 2), correct)
	assert.Contains(t, text, "Warning: The replay ran with the same result, but different events")

	failed := saved
	failed.Failure = lab.Class{Judge: lab.Outside, Invariant: "Linearizability"}
	report, _ := runFakes(t, withReplayFile(t, o, failed, 2), correct)
	assert.Contains(t, report.Warning, "The replay ran differently")
}

func TestReplayRequiresSameFlags(t *testing.T) {
	o, replay := savedRun(t, "lin-kv")
	replay.Scenario += ", mix 2"
	o.Rate++
	_, err := newTest(t.Context(), withReplayFile(t, o, replay, 2))
	assert.ErrorContains(t, err, "was written by a test with different flags")
}
