package plots

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
)

// listing returns the names of the entries in a directory.
func listing(t *testing.T, folder string) []string {
	t.Helper()
	entries, err := os.ReadDir(folder)
	require.NoError(t, err)
	names := []string{}
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

func TestSave(t *testing.T) {
	testflags.OnlySlow(t)
	figure := LatencyOverTime(leaderCrash("Raft", 20))
	starts := map[string]string{"a.png": "\x89PNG\r\n", "b.PNG": "\x89PNG\r\n", "c.svg": "<?xml", "d.Svg": "<?xml", "e.pdf": "%PDF-"}
	for name, start := range starts {
		folder := t.TempDir()
		path := filepath.Join(folder, name)
		require.NoError(t, os.WriteFile(path, []byte("older"), 0o640))
		require.NoError(t, figure.Save(path))
		require.Equal(t, []string{name}, listing(t, folder), "no temporary file may remain")
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, start, string(data[:len(start)]))
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o640), info.Mode(), "the existing file's mode must be preserved")
	}
}

func TestSaveRejectsUnsupportedFormats(t *testing.T) {
	folder := t.TempDir()
	for _, name := range []string{"a.gif", "png", "a.png.txt", "a."} {
		path := filepath.Join(folder, name)
		require.ErrorContains(t, LatencyOverTime(Run{}).Save(path), "must be .png, .svg, .pdf or .csv")
		require.Empty(t, listing(t, folder))
	}
}

func TestFailedSaveLeavesNoFiles(t *testing.T) {
	testflags.OnlySlow(t)
	folder := t.TempDir()
	occupied := filepath.Join(folder, "folder.svg")
	require.NoError(t, os.MkdirAll(filepath.Join(occupied, "inner"), 0o755))
	file := filepath.Join(folder, "file")
	require.NoError(t, os.WriteFile(file, []byte("older"), 0o600))

	tests := map[string]string{
		"the directory does not exist": filepath.Join(folder, "missing", "a.png"),
		"the parent is a file":         filepath.Join(file, "a.png"),
		"the path is a directory":      occupied,
	}
	for name, path := range tests {
		require.ErrorContains(t, LatencyOverTime(Run{}).Save(path), "plots: saving", name)
		require.Equal(t, []string{"file", "folder.svg"}, listing(t, folder), name)
	}
	require.Equal(t, []string{"inner"}, listing(t, occupied))
}

// TestDotsAreEncodedCompactly checks that each dot adds fewer than 30 bytes to the SVG.
func TestDotsAreEncodedCompactly(t *testing.T) {
	run := leaderCrash("Raft", 4000)
	svg, err := LatencyOverTime(run).SVG()
	require.NoError(t, err)
	assert.Greater(t, strings.Count(string(svg), "h0"), 3000)
	assert.Less(t, len(svg), 30*4000)
}
