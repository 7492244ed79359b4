package seeded

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
)

// backups has the files that the runs of a test have left. Any of them may have the only copy of a user's data, so
// the command never removes them. Only a run that is alone changes this.
type backups struct {
	dir   string // with a folder for each run, or empty
	count int
	err   error // about the first file that was not saved
}

// moveToBackups moves the new files of a run into the backups. A file that can't be moved stays where it is.
func (t *test) moveToBackups(seed uint64, temporary string, outside *outsideFiles) (err error) {
	created := slices.DeleteFunc(outside.created(), func(path string) bool {
		_, err := os.Lstat(path)
		return err != nil // the test has removed it
	})
	var stashed map[string]string
	if outside.changedOld() { // its content may be in the temporary folder now
		stashed = t.filesLeft(temporary, nil)
	}
	if len(created)+len(stashed) == 0 {
		return nil
	}
	defer func() {
		if err != nil && len(stashed) > 0 {
			err = errors.Join(err, rescue(temporary))
		}
	}()
	dir, err := t.backups.nextDir(t.name, seed)
	if err != nil {
		return err
	}
	for name, path := range stashed {
		err = errors.Join(err, move(filepath.Join(dir, "tmp", name), path))
	}
	for _, path := range created {
		err = errors.Join(err, move(filepath.Join(dir, t.nameOfCopy(path)), path))
	}
	return err
}

// rescue moves the temporary folder of a run out of the command's own, which will be removed. That needs no
// space, so it works when the cache folder is full or read-only. The error says where the files are.
func rescue(temporary string) error {
	dir, err := os.MkdirTemp("", "quorumlab-backups-")
	if err != nil {
		return err
	}
	if err := os.Rename(temporary, filepath.Join(dir, "tmp")); err != nil {
		return err
	}
	return fmt.Errorf("temporary files are in %s instead", dir)
}

// withBackups adds to an error where files were moved, because no report will say so.
func withBackups(err error, tallies []*tally) error {
	if err == nil {
		return nil
	}
	for _, t := range tallies {
		if t.backups.dir != "" {
			err = fmt.Errorf("%w; the files that %s has left were moved to %s", err, t.name, t.backups.dir)
		}
		err = errors.Join(err, t.backups.err)
	}
	return err
}

// nextDir returns an unused path for the files of a run.
func (b *backups) nextDir(test string, seed uint64) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	if b.dir == "" {
		b.dir = filepath.Join(cache, "quorumlab", "backups", fmt.Sprintf("%.40s-%016x", test, rand.Uint64()))
	}
	b.count++
	return filepath.Join(b.dir, fmt.Sprintf("%d-seed-%d", b.count, seed)), nil
}

// move moves a file, a link or an empty folder. A folder with content stays.
func move(target, source string) error {
	info, err := os.Lstat(source)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // it was moved under another name, through a link
	}
	if err := cmp.Or(err, os.MkdirAll(filepath.Dir(target), 0o700)); err != nil {
		return err
	}
	if info.IsDir() {
		_ = os.Remove(source)
		return os.MkdirAll(target, 0o700)
	}
	if err := os.Rename(source, target); err == nil {
		return nil
	}
	return moveByCopy(target, source, info.Mode())
}

// moveByCopy moves a file to another file system. Sockets and pipes have nothing to copy.
func moveByCopy(target, source string, mode fs.FileMode) error {
	switch {
	case mode.IsRegular():
		if err := copyFile(target, source); err != nil {
			return err
		}
		_ = os.Chmod(target, mode.Perm()) // not every file system has permissions
	case mode.Type() == fs.ModeSymlink:
		destination, err := os.Readlink(source)
		if err != nil {
			return err
		}
		if err := os.Symlink(destination, target); err != nil {
			return err
		}
	}
	return os.Remove(source)
}
