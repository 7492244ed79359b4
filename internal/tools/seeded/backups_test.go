package seeded

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// testWithLog returns a test that uses the given cache directory, and a run's temporary directory that contains a log.
func testWithLog(t *testing.T, cache string) (*test, string) {
	temporary := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(temporary, "log"), []byte("entries"), 0o644))
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, cache)
	}
	return &test{binary: &binary{}, name: "TestLog"}, temporary
}

func TestCleanupPreservesSavedFilesThatUserEdited(t *testing.T) {
	for _, changed := range []string{"log", "notes"} {
		tested, temporary := testWithLog(t, t.TempDir())
		keep := func() string {
			dir, err := tested.keepFiles(plan{}, temporary, nil)
			require.NoError(t, err)
			return dir
		}
		dir := keep()
		require.Equal(t, dir, keep())
		require.NoDirExists(t, dir+".old-1")

		require.NoError(t, os.WriteFile(filepath.Join(dir, changed), []byte("mine"), 0o644))
		removeOlder(filepath.Dir(dir), -retention)
		keep()
		removeOlder(filepath.Dir(dir), -retention)
		assert.NoDirExists(t, dir)
		content, err := os.ReadFile(filepath.Join(dir+".old-1", changed))
		require.NoError(t, err)
		assert.Equal(t, "mine", string(content))
	}
}

func TestBackupsWithoutCacheDirectory(t *testing.T) {
	tested, temporary := testWithLog(t, "")
	system := t.TempDir()
	t.Setenv("TMPDIR", system)
	t.Setenv("TMP", system)
	var outside outsideFiles
	outside.change("log", true)

	failure := tested.moveToBackups(1, temporary, &outside)
	rescued, err := filepath.Glob(filepath.Join(system, "*", "tmp", "log"))
	require.NoError(t, err)
	require.Len(t, rescued, 1)
	assert.ErrorContains(t, failure, filepath.Dir(filepath.Dir(rescued[0])))
}

func TestErrorsMentionBackupDirectory(t *testing.T) {
	tallies := []*tally{{test: &test{name: "TestLog", backups: backups{dir: "there"}}}}
	full := errors.New("the disk is full")
	assert.ErrorIs(t, withBackups(full, tallies), full)
	assert.ErrorContains(t, withBackups(full, tallies), "moved to there")
	assert.NoError(t, withBackups(nil, tallies))
}
