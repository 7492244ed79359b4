package seeded

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
)

// A shard must be resumable after a full disk cuts a write short in the middle of a line.
func TestShardSurvivesFullDisk(t *testing.T) {
	if !subprocess.IsChild() { // the file size limit applies to the whole process
		child := subprocess.Test{}
		out, err := child.Run(t)
		require.NoError(t, err, "%s", out)
		return
	}
	path := filepath.Join(t.TempDir(), "part.jsonl")
	saveRuns(t, path, &outcome{seed: 1})
	file, err := partOf(1, 1).Open(path)
	require.NoError(t, err)
	require.NoError(t, file.begin(passed("a").Tests))

	var usual syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual))
	full := syscall.Rlimit{Cur: uint64(len(textOf(t, path)) + 10), Max: usual.Max}
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &full))
	require.Error(t, file.append(passed("a")))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual))
	require.Error(t, file.append(passed("a")))
	require.NoError(t, file.Close())

	require.Equal(t, 1, saveRuns(t, path, &outcome{seed: 1}, &outcome{seed: 2}))
}
