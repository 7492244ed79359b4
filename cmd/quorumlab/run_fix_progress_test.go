package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// After a sweep with failures, a sweep with a modified program reports how many seeds have passed
// since.
func TestSweepReportsProgressOnEarlierFailure(t *testing.T) {
	cache := t.TempDir()
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, cache)
	}
	code, out, _ := call("run", "swarm", "--protocol", "backup", "--seeds", "2")
	assert.Equal(t, exitViolation, code)
	assert.NotContains(t, out, "previously")

	var list string
	require.NoError(t, filepath.WalkDir(cache, func(path string, _ os.DirEntry, err error) error {
		if strings.HasSuffix(path, ".jsonl") {
			list = path
		}
		return err
	}))
	text, err := os.ReadFile(list)
	require.NoError(t, err)
	fixed := strings.ReplaceAll(string(text), `"protocol":"backup"`, `"protocol":"raft"`)
	fixed = strings.ReplaceAll(fixed, `"program":"`, `"program":"before the fix, `)
	require.NoError(t, os.WriteFile(list, []byte(fixed), 0o644))
	_, out, _ = call("run", "swarm", "--protocol", "raft", "--seeds", "2")
	assert.Regexp(t, `earlier +history check: Linearizability: [12] of 2 seeds\s+failed\s+previously`, out)
	assert.NotContains(t, out, "fixed")
	_, out, _ = call("run", "swarm", "--protocol", "raft", "--seeds", "2", "--json")
	assert.Contains(t, out, `"earlier":[{"scenario":"swarm"`)
}
