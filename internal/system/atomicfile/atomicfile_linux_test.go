package atomicfile

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFileInheritsGroupOfDirectory(t *testing.T) {
	groups, err := os.Getgroups()
	require.NoError(t, err)
	if os.Geteuid() == 0 {
		groups = append(groups, 4242)
	}
	other := slices.IndexFunc(groups, func(group int) bool { return group != os.Getegid() })
	if other < 0 {
		t.Skip("the user belongs to only one group")
	}
	dir := t.TempDir()
	if err := os.Chown(dir, -1, groups[other]); err != nil {
		t.Skipf("cannot change the directory's group: %v", err)
	}
	require.NoError(t, os.Chmod(dir, 0o770|fs.ModeSetgid))
	path := filepath.Join(dir, "report.txt")
	for _, content := range []string{"created", "replaced"} {
		require.NoError(t, Write(path, []byte(content), 0o644))
		info, err := os.Stat(path)
		require.NoError(t, err)
		assert.EqualValues(t, groups[other], info.Sys().(*syscall.Stat_t).Gid)
		assert.EqualValues(t, len(content), info.Size())
	}
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	assert.Len(t, entries, 1, "no temporary file may remain")
}
