package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/story"
	"quorumlab/play"
)

func TestStory(t *testing.T) {
	code, out, complaint := call("story", "figure-8", "membership-2015", "--json")
	require.Equal(t, exitOK, code, complaint)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	require.Len(t, lines, 2)
	var told struct {
		Story string
		Acts  []struct {
			Shown bool
			Facts []struct{ Name, Value string }
		}
		Commands []string
	}
	require.NoError(t, json.Unmarshal([]byte(lines[0]), &told))
	assert.Equal(t, "figure-8", told.Story)
	require.Len(t, told.Acts, 2)
	assert.True(t, told.Acts[0].Shown)
	assert.NotEmpty(t, told.Acts[0].Facts)

	code, out, _ = call("story", "figure-8")
	assert.Equal(t, exitOK, code)
	assert.Contains(t, out, "What to look for")
	assert.Contains(t, out, told.Commands[0])
	assert.Contains(t, out, "play step/figure-8-overwritten")
}

// Every player link that a story lists must open, and each run must have the expected verdict.
func TestStoryLinksOpenInPlayer(t *testing.T) {
	testflags.OnlySlow(t)
	for _, s := range story.All() {
		assert.NotEmpty(t, s.Players(), s.Name)
		for _, text := range s.Runs {
			run := open(t, text)
			wrong := (s.Name == "stale-lease" || s.Name == "late-commit") && !strings.Contains(text, "fixed") // in the other stories, clients observe the bug only as a delay
			assert.Equal(t, wrong, run.Verdict == "violation", "%s: %s", text, run.Failure)
		}
		for _, name := range s.Steps {
			_, err := play.StepLink("step/" + name)
			assert.NoError(t, err, s.Name)
		}
	}
}

func TestStoryBadInput(t *testing.T) {
	for arguments, want := range map[string]string{
		"story":                   "list stories",
		"story hamlet":            `"hamlet" is unknown`,
		"story figure-8 figure-8": "twice",
		"story figure-8 --seed x": "--seed",
	} {
		code, out, complaint := call(strings.Fields(arguments)...)
		assert.Equal(t, exitUsage, code, arguments)
		assert.Empty(t, out)
		assert.Equal(t, 1, strings.Count(complaint, "\n"), "the error must be a single line: %q", complaint)
		assert.Contains(t, complaint, want)
	}
}
