package comparison

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFiguresWithOneNameGetTheirOwnFolders(t *testing.T) {
	dir := t.TempDir()
	for _, want := range []string{dir, filepath.Join(dir, "2"), filepath.Join(dir, "3")} {
		require.Equal(t, want, folderWithout(dir, "gap.svg"))
		require.NoError(t, os.MkdirAll(want, 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(want, "gap.svg"), nil, 0o644))
	}
	require.Equal(t, dir, folderWithout(dir, "p99.svg"))
}
