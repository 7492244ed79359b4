package seeded

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/system/outfile"
)

// outsideFiles follows what a run does to files outside its temporary folder. The next run of the seed draws the
// same names, so the new files are moved away. A file that was there before stays.
type outsideFiles struct {
	isNew map[string]bool // by path
	// movedOld is set once the run has renamed a file that was there before. Any later target may be that file.
	movedOld bool
}

// change notes that the run is about to change a path.
func (f *outsideFiles) change(path string, exists bool) {
	if f.isNew == nil {
		f.isNew = map[string]bool{}
	}
	if _, known := f.isNew[path]; !known {
		f.isNew[path] = !exists && !f.inReplacedDir(path)
	}
}

// inReplacedDir reports whether the run has removed or renamed an old folder above a path. A file there may take
// the place of an old one.
func (f *outsideFiles) inReplacedDir(path string) bool {
	for dir := filepath.Dir(path); dir != path; path, dir = dir, filepath.Dir(dir) {
		if isNew, known := f.isNew[dir]; known && !isNew {
			return true
		}
	}
	return false
}

// move notes a new name. Both paths were passed to change before, unless they are temporary.
func (f *outsideFiles) move(from, to string) {
	if isNew, outside := f.isNew[from]; outside && !isNew {
		f.movedOld = true
	}
	if _, outside := f.isNew[to]; !outside {
		return
	}
	for path, isNew := range maps.Clone(f.isNew) {
		if f.movedOld && (path == to || strings.HasPrefix(path, to+string(filepath.Separator))) {
			f.isNew[path] = false
		}
		// The content of a folder moves with it. The call may fail, so the target must be new too.
		if rest, inside := strings.CutPrefix(path, from+string(filepath.Separator)); inside && f.isNew[to] && !f.movedOld {
			f.change(filepath.Join(to, rest), !isNew)
		}
	}
}

// created returns the new paths, each folder after its content.
func (f *outsideFiles) created() (paths []string) {
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(f.isNew))) {
		if f.isNew[path] {
			paths = append(paths, path)
		}
	}
	return paths
}

// changedOld reports whether the run has changed a path that was there before.
func (f *outsideFiles) changedOld() bool { return len(f.created()) < len(f.isNew) }

// removeDir removes the folder of a run, even if the test has made parts of it read-only.
func removeDir(dir string) {
	if os.RemoveAll(dir) == nil {
		return
	}
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			_ = os.Chmod(path, 0o755)
		}
		return nil
	})
	_ = os.RemoveAll(dir) // no other run uses it
}

// retention is how long the files of a run stay in the user's cache folder at least.
const retention = 7 * 24 * time.Hour

// keepFiles copies the files that a run has left into a folder, and returns that, or "" if there are none.
func (t *test) keepFiles(p plan, temporary string, outside []string) (string, error) {
	sources := t.filesLeft(temporary, outside)
	if len(sources) == 0 {
		return "", nil
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	all := filepath.Join(cache, "quorumlab", "files")
	removeOlder(all, retention)
	key := sha256.Sum256(fmt.Appendln(nil, t.dir, t.flags(), t.options.Switches))
	dir := filepath.Join(all, fmt.Sprintf("%.40s-%d-%x", t.name, p.seed, key[:4]))
	return dir, outfile.SaveFolder(dir, func(dir string) error { return copyFiles(dir, sources) })
}

func copyFiles(dir string, sources map[string]string) (err error) {
	for name, source := range sources {
		err = errors.Join(err, copyFile(filepath.Join(dir, name), source))
	}
	return err
}

// filesLeft returns the regular files that a run has left, by the names of their copies.
func (t *test) filesLeft(temporary string, outside []string) map[string]string {
	sources := map[string]string{}
	_ = filepath.WalkDir(temporary, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			sources[strings.TrimPrefix(path, temporary)] = path
		}
		return nil // the other files are still of use
	})
	for _, path := range outside {
		if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		sources[t.nameOfCopy(path)] = path
	}
	return sources
}

// nameOfCopy returns the relative path under which a file from outside the temporary folder is kept.
func (t *test) nameOfCopy(path string) string {
	if name, inPackage := strings.CutPrefix(path, t.dir+string(filepath.Separator)); inPackage {
		return filepath.Join("package", name)
	}
	volume := filepath.VolumeName(path)
	return filepath.Join("elsewhere", strings.Trim(volume, `\/?.:`), path[len(volume):])
}

// removeOlder removes the old entries of a folder, unless the user has changed them.
func removeOlder(dir string, age time.Duration) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > age {
			_ = outfile.RemoveUnchanged(filepath.Join(dir, entry.Name()))
		}
	}
}

func copyFile(target, source string) error {
	from, err := os.Open(source)
	if err != nil {
		return err
	}
	defer from.Close()
	if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		return err
	}
	to, err := os.Create(target)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Sync(), to.Close()) // the original may be removed next
}
