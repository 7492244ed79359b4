package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

func TestWhenCommand(t *testing.T) {
	testflags.OnlySlow(t)
	const file = "../../internal/released/testdata/swarm-backup-15-shrunk.json"
	code, out, errOut := call("when", file)
	require.Equal(t, exitOK, code, errOut)
	assert.Regexp(t, `^history check: Linearizability\n  went wrong +at 0s: one server partitioned from the other servers, 0s to\s+500ms\n`, out)
	assert.Regexp(t, `failure rate    .* just before this point, 100 %`, out)
	assert.Regexp(t, `watch it .* play .*swarm-backup-15-shrunk.json --at 0s\n`, out)

	code, out, errOut = call("when", file, "--json")
	require.Equal(t, exitOK, code, errOut)
	var cause lab.Cause
	require.NoError(t, json.Unmarshal([]byte(out), &cause))
	assert.Equal(t, lab.CauseFound, cause.Finding)

	text, err := os.ReadFile(file)
	require.NoError(t, err)
	own := filepath.Join(t.TempDir(), "own.json") // mimics a replay file written by a user's program test
	require.NoError(t, os.WriteFile(own, bytes.Replace(text, []byte(`"protocol": "backup"`), []byte(`"protocol": "program"`), 1), 0o600))
	for want, arguments := range map[string][]string{
		"run go test -run TEST -schedule FILE":    {own},
		"the run does not fail":                   {"steady/raft/1"},
		"--runs: invalid value 10; want at least": {file, "--runs", "10"},
		"no such file":                            {"missing.json"},
	} {
		code, _, errOut = call(append([]string{"when"}, arguments...)...)
		assert.Equal(t, exitUsage, code)
		assert.Contains(t, errOut, want)
	}
}
