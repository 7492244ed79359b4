package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/drill"
)

func TestDrillRejectsBadInput(t *testing.T) {
	for arguments, want := range map[string]string{
		"":                                "drill takes one broker",
		"rabitmq":                         "neither a file nor a built-in broker",
		"quorumlab --for 1s":              "--for: want a duration between 5s and",
		"quorumlab --faults kil":          `--faults: unknown fault "kil"`,
		"quorumlab --faults=":             "--faults: want one or more of",
		"mosquitto --faults partition":    "requires more than one server",
		"quorumlab --set client=stomp":    `--set client: unknown value "stomp"`,
		"quorumlab --schedule x --for 9s": "--schedule: cannot be combined with --for",
		"quorumlab --print --seed 2":      "--print: cannot be combined",
	} {
		code, _, complaint := call(append([]string{"drill"}, strings.Fields(arguments)...)...)
		assert.Equal(t, exitUsage, code, arguments)
		assert.Contains(t, complaint, want, arguments)
	}
}

// The broker description from --print can be loaded from a file, and the faults that one
// drill recorded can be passed to another drill with --schedule.
func TestDrillAcceptsSavedDescriptionAndSchedule(t *testing.T) {
	testflags.OnlySlow(t) // starts real processes
	dir := t.TempDir()
	_, description, _ := call("drill", "quorumlab", "--print")
	file := filepath.Join(dir, "mine.toml")
	require.NoError(t, os.WriteFile(file, []byte(description), 0o644))
	run := func(arguments ...string) (r drill.Result) {
		code, out, complaint := call(append([]string{"drill", file, "--set", "client=kafka", "--json", "--out", dir}, arguments...)...)
		require.Equal(t, exitOK, code, "%s%s", out, complaint)
		require.NoError(t, json.Unmarshal([]byte(out), &r))
		assert.Positive(t, r.Confirmed)
		return r
	}
	first := run("--for", "5s", "--faults", "kill")
	second := run("--schedule", first.Files[2], "--seed", "2")
	require.Len(t, second.Faults, 1)
	assert.Equal(t, "kill S1+S2+S3", second.Faults[0].Kind+" "+second.Faults[0].Servers)
}
