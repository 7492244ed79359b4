package grade

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestGradescope(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results.jsonl")
	require.NoError(t, os.WriteFile(file, []byte(`{"part":"election","points":20,"of":20,"warning":"a step"}
{"part":"replication","points":15,"of":30,"wrong":"one\ntwo"}
`), 0o644))
	rows, _ := readResults(tableRow{exercise: "raft"}, file)
	require.Len(t, rows, 2)
	assert.Equal(t, "partly passed", rows[1].result)
	rows[0].why = rows[0].text()
	rows = append(rows, tableRow{exercise: "raft", result: "stopped", why: "too long"}, tableRow{exercise: totalName, points: 35})
	assert.JSONEq(t, `{"score": 35, "tests": [
		{"name": "raft: election", "score": 20, "max_score": 20, "status": "passed", "output": "warning: a step"},
		{"name": "raft: replication", "score": 15, "max_score": 30, "status": "failed", "output": "one\ntwo"},
		{"name": "raft: stopped", "score": 0, "max_score": 0, "status": "failed", "output": "too long"}]}`, string(formatGradescope(rows)))
}

// On Gradescope, all files in the directory belong to a single student.
func TestSingleSubmission(t *testing.T) {
	s, err := readSubmission(writeFiles(t, map[string]string{"raft.go": "package raft", "log.go": "package raft"}))
	require.NoError(t, err)
	require.Len(t, s.work, 1, s.problem)
	assert.Len(t, s.work[0].files, 2)

	s, err = readSubmission(t.TempDir())
	require.NoError(t, err)
	assert.Contains(t, s.problem, "contains no Go files")
}

// Submitting a different, ten-line exercise must not earn the points for the Raft assignment.
func TestOnlyAssignedExerciseIsGraded(t *testing.T) {
	s, err := readSubmission(writeFiles(t, map[string]string{"raft.go": "package raft", "commit.go": "package commit"}))
	require.NoError(t, err)
	s.keepOnly("")
	require.Len(t, s.work, 2)
	s.keepOnly("raft")
	require.Len(t, s.work, 1)
	assert.Equal(t, "raft", s.work[0].exercise)

	s.keepOnly("paxos")
	assert.Empty(t, s.work)
	assert.Equal(t, "the submission contains the raft exercise, but not paxos", s.problem)
}
