package host

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// All tests in this package run with the Windows restriction that an open file cannot be
// renamed, replaced or removed.
func init() {
	var mu sync.Mutex
	var opened []*os.File
	requireClosed := func(paths ...string) error {
		opened = slices.DeleteFunc(opened, func(f *os.File) bool { _, err := f.Stat(); return err != nil })
		for _, f := range opened {
			if slices.Contains(paths, f.Name()) { // f.Name is current, because open files are never renamed
				return fmt.Errorf("%s is open", f.Name())
			}
		}
		return nil
	}
	openFile = func(path string, flag int, mode fs.FileMode) (*os.File, error) {
		mu.Lock()
		defer mu.Unlock()
		f, err := os.OpenFile(path, flag, mode)
		if err == nil {
			opened = append(opened, f)
		}
		return f, err
	}
	renameFile = func(from, to string) error {
		mu.Lock()
		defer mu.Unlock()
		if err := requireClosed(from, to); err != nil {
			return err
		}
		return os.Rename(from, to)
	}
	removeFile = func(path string) error {
		mu.Lock()
		defer mu.Unlock()
		if err := requireClosed(path); err != nil {
			return err
		}
		return os.Remove(path)
	}
}

// TestFilesInUseDuringSyncs accesses files in the same pattern as the log and snapshots,
// without waiting for pending syncs to complete.
func TestFilesInUseDuringSyncs(t *testing.T) {
	dir := t.TempDir()
	d, results := testDisk(t, dir)
	const rounds = 20
	for i := range rounds {
		segment, part := fmt.Sprint("log.", i), fmt.Sprint("part.", i)
		require.NoError(t, d.Append(segment, []byte("a")))
		require.NoError(t, d.Append(segment, []byte("b")))
		require.NoError(t, d.Replace(part, []byte("blob")))
		require.NoError(t, d.Replace("snapshot", []byte(part)))
		d.Sync()
		d.begin()
		require.NoError(t, d.Append(segment, []byte("c")))
		b := make([]byte, 2)
		_, err := d.ReadAt(part, b, 2)
		require.NoError(t, err)
		require.Equal(t, "ob", string(b))
		if i > 0 {
			require.NoError(t, d.Remove(fmt.Sprint("log.", i-1)))
			require.NoError(t, d.Remove(fmt.Sprint("part.", i-1)))
		}
	}
	for range rounds {
		require.NoError(t, (<-results).err)
	}
	require.NoError(t, d.shutdown())
	d, _ = testDisk(t, dir)
	require.Equal(t, map[string]string{"log.19": "abc", "part.19": "blob", "snapshot": "part.19"}, contents(t, d))
	require.NoError(t, d.shutdown())
}
