package planted_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
	"quorumlab/internal/testing/testflags"
)

// The source ID is the same for a copy and after a change to the tests, but changes with the code.
func TestSourceID(t *testing.T) {
	testflags.OnlySlow(t)
	here, err := quorumlab.Hash(os.DirFS("../.."))
	require.NoError(t, err)
	assert.Equal(t, here, quorumlab.ID())

	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, quorumlab.Source))
	write := func(name, text string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
		id, err := quorumlab.Hash(os.DirFS(dir))
		require.NoError(t, err)
		return id
	}
	assert.Equal(t, quorumlab.ID(), write("raft/new_test.go", "package raft"))
	assert.NotEqual(t, quorumlab.ID(), write("raft/new.go", "package raft"))
}
