package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// sweepFile writes a results file for a sweep, and returns its path. The failed argument
// specifies how many of the seeds report a violation.
func sweepFile(t *testing.T, seeds, failed int) string {
	var b strings.Builder
	b.WriteString(`{"format":"quorumlab sweep","version":2,"scenario":"steady","protocol":"raft","flags":"","program":"a"}` + "\n")
	for i := range seeds {
		verdict := `"ok"`
		if i < failed {
			verdict = `"violation","judge":"outside","invariant":"Linearizability"`
		}
		b.WriteString(`{"seed":` + strings.Repeat("1", i+1) + `,"verdict":` + verdict + "}\n")
	}
	path := filepath.Join(t.TempDir(), "sweep.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(b.String()), 0o600))
	return path
}

// TestOpenFailures tracks a failure across sweeps until enough seeds have passed.
func TestOpenFailures(t *testing.T) {
	open := filepath.Join(t.TempDir(), "open.jsonl")
	code, out, errOut := call("merge", sweepFile(t, 4, 3), "--open", open)
	assert.Equal(t, exitViolation, code, errOut)
	assert.Contains(t, out, "4 seeds, 3 failed")
	assert.Regexp(t, `history check: Linearizability +steady on raft +3 of 4 +0 +\d more seeds\n`, out)

	code, out, _ = call("merge", sweepFile(t, 1, 0), "--open", open)
	assert.Equal(t, exitOK, code)
	assert.Regexp(t, `3 of 4 +1 +3 more seeds`, out, "at the same rate, four seeds pass with a probability of 2/6 × 3/7 × 4/8 × 5/9, or 4%")

	_, out, _ = call("merge", sweepFile(t, 9, 0), "--open", open)
	assert.Regexp(t, `3 of 4 +9 +none; removed from the file\n`, out)
	assert.NotContains(t, strings.ToLower(out), "fixed")
	text, err := os.ReadFile(open)
	require.NoError(t, err)
	assert.Empty(t, string(text))

	require.NoError(t, os.WriteFile(open, []byte(`{"seed":1}`), 0o600))
	code, _, errOut = call("merge", sweepFile(t, 1, 0), "--open", open)
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, errOut, "line 1: invalid open failure")
}

// If the same seed both passed and failed, the merged verdict is unknown.
func TestMergeDetectsConflictingResults(t *testing.T) {
	path := sweepFile(t, 1, 0)
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, append(text, `{"seed":1,"verdict":"violation","fingerprint":"b"}`+"\n"...), 0o600))
	code, out, _ := call("merge", path)
	assert.Equal(t, exitUnknown, code)
	assert.Contains(t, out, "seed 1 produced different results")
}

// The merge command must take every result into account, and a file with no results must not pass.
func TestMergePassesOnlyIfAllSeedsPassed(t *testing.T) {
	const passed, failed = `{"seed":1,"verdict":"ok"}`, `{"seed":2,"verdict":"violation"}`
	for lines, want := range map[string]int{
		"":                     exitUnknown,
		passed + "\n" + failed: exitViolation,
		passed + "\r\n\r\n":    exitOK,
		passed + "\n" + strings.Replace(failed, "2", "1", 1) + "\n": exitUnknown,
	} {
		path := sweepFile(t, 0, 0)
		head, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, []byte("\ufeff"+string(head)+lines), 0o600))
		code, out, errOut := call("merge", path)
		assert.Equal(t, want, code, "%q: %s%s", lines, out, errOut)
	}
}

func TestMergeExpandsPatterns(t *testing.T) {
	t.Chdir(writeTempTree(t, map[string]string{"a1": "", "a2": "", "b1": "", "b[1]": ""}))
	assert.Equal(t, []string{"a1", "a2", "b[1]", "c*"}, expandPatterns([]string{"a*", "b[1]", "c*"}))
}
