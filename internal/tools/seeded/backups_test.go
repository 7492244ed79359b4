package seeded

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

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

	failure := tested.cleanUp(1, time.Now(), temporary, &outside)
	rescued, err := filepath.Glob(filepath.Join(system, "*", "tmp", "log"))
	require.NoError(t, err)
	require.Len(t, rescued, 1)
	assert.ErrorContains(t, failure, filepath.Dir(filepath.Dir(rescued[0])))
}

// contentsUnder returns the contents of all regular files under the directories.
func contentsUnder(t *testing.T, dirs ...string) (all []string) {
	for _, dir := range dirs {
		require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			all = append(all, string(content))
			return err
		}))
	}
	return all
}

func TestLaterRunsAreBackedUpOnlyIfTheyMayContainUserData(t *testing.T) {
	// Each case is a run that follows the first run. The user's file is data/mine.
	type run struct {
		*outsideFiles
		in        func(name string) string
		create    func(name, content string)
		temporary string
	}
	renameUnseen := func(t *testing.T, r run) {
		r.create("new", "")
		require.NoError(t, os.Rename(r.in("data/mine"), r.in("new")))
	}
	for name, c := range map[string]struct {
		run  func(*testing.T, run)
		kept []string // in addition to the first run's output and the user's data
	}{
		"only output": {run: func(t *testing.T, r run) {
			r.change(r.in("logs"), false)
			require.NoError(t, os.Mkdir(r.in("logs"), 0o755))
			r.create("logs/log", "later")
		}},
		"output beside the user's file": {run: func(_ *testing.T, r run) { r.create("data/log", "later") }},
		"user saves a file in the run's directory": {kept: []string{"notes"}, run: func(t *testing.T, r run) {
			r.change(r.in("logs"), false)
			require.NoError(t, os.Mkdir(r.in("logs"), 0o755))
			require.NoError(t, os.WriteFile(r.in("logs/notes"), []byte("notes"), 0o644))
		}},
		"copy and remove": {kept: []string{"entries"}, run: func(t *testing.T, r run) {
			r.create("copy", "mine")
			r.change(r.in("data/mine"), true)
			require.NoError(t, os.Remove(r.in("data/mine")))
		}},
		"move to the temporary directory": {kept: []string{"entries"}, run: func(t *testing.T, r run) {
			r.change(r.in("data/mine"), true)
			require.NoError(t, os.Rename(r.in("data/mine"), filepath.Join(r.temporary, "stash")))
		}},
		"unseen rename": {kept: []string{"later"}, run: func(t *testing.T, r run) {
			r.create("log", "later")
			renameUnseen(t, r)
		}},
		"unseen rename of a file from the future": {run: func(t *testing.T, r run) {
			require.NoError(t, os.Chtimes(r.in("data/mine"), time.Time{}, time.Now().Add(time.Hour)))
			renameUnseen(t, r)
		}},
		"directory becomes a link to the user's directory": {run: func(t *testing.T, r run) {
			r.change(r.in("work"), false)
			r.change(r.in("work/mine"), false)
			if err := os.Symlink("data", r.in("work")); err != nil {
				t.Skip(err)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			cache, dir := t.TempDir(), t.TempDir()
			tested, temporary := testWithLog(t, cache)
			r := run{temporary: temporary, in: func(name string) string { return filepath.Join(dir, name) }}
			r.create = func(name, content string) {
				r.change(r.in(name), false)
				require.NoError(t, os.WriteFile(r.in(name), []byte(content), 0o644))
			}
			require.NoError(t, os.Mkdir(r.in("data"), 0o755))
			require.NoError(t, os.WriteFile(r.in("data/mine"), []byte("mine"), 0o644))
			require.NoError(t, os.Chtimes(r.in("data/mine"), time.Time{}, time.Now().Add(-time.Minute)))
			started := time.Now().Add(-5 * time.Second) // allows for coarse timestamps

			r.outsideFiles = new(outsideFiles)
			require.NoError(t, tested.cleanUp(1, started, temporary, r.outsideFiles)) // a run without output is not the first
			r.create("log", "first")
			require.NoError(t, tested.cleanUp(2, started, temporary, r.outsideFiles))
			r.outsideFiles = new(outsideFiles)
			c.run(t, r)
			require.NoError(t, tested.cleanUp(3, started, temporary, r.outsideFiles))

			assert.ElementsMatch(t, append(c.kept, "first", "mine"), contentsUnder(t, cache, dir))
		})
	}
}

func TestErrorsMentionBackupDirectory(t *testing.T) {
	tallies := []*tally{{test: &test{name: "TestLog", backups: backups{dir: "there"}}}}
	full := errors.New("the disk is full")
	assert.ErrorIs(t, withBackups(full, tallies), full)
	assert.ErrorContains(t, withBackups(full, tallies), "moved to there")
	assert.NoError(t, withBackups(nil, tallies))
}
