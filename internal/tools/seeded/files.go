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

// outsideFiles tracks a run's changes to files outside its temporary directory. Newly created files
// must be moved away afterwards, because the next run of the same seed would generate the same
// names. Pre-existing files are left in place.
type outsideFiles struct {
	isNew map[string]bool // whether each changed path was created by the run
	// movedOld is set once the run has renamed a pre-existing file. From then on, the target of any
	// rename might be that file.
	movedOld bool
}

// change records that the run is about to modify a path.
func (f *outsideFiles) change(path string, exists bool) {
	if f.isNew == nil {
		f.isNew = map[string]bool{}
	}
	if _, known := f.isNew[path]; !known {
		f.isNew[path] = !exists && !f.inReplacedDir(path)
	}
}

// inReplacedDir reports whether the run has removed or renamed a pre-existing ancestor directory of
// path. A file created there may be replacing a pre-existing file.
func (f *outsideFiles) inReplacedDir(path string) bool {
	for dir := filepath.Dir(path); dir != path; path, dir = dir, filepath.Dir(dir) {
		if isNew, known := f.isNew[dir]; known && !isNew {
			return true
		}
	}
	return false
}

// isBehindLink reports whether the run has replaced an ancestor directory of path with a symbolic
// link, so that path now refers to a different file.
func (f *outsideFiles) isBehindLink(path string) bool {
	for dir := filepath.Dir(path); dir != path; path, dir = dir, filepath.Dir(dir) {
		if _, changed := f.isNew[dir]; !changed {
			continue
		}
		if info, err := os.Lstat(dir); err == nil && info.Mode().Type() == fs.ModeSymlink {
			return true
		}
	}
	return false
}

// move records a rename or link. Both paths must already have been passed to change, unless they
// are in the temporary directory.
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
		// A directory's contents move with it. The rename may fail, so treat the files under the
		// target as created by this run only if the run also created the target itself.
		if rest, inside := strings.CutPrefix(path, from+string(filepath.Separator)); inside && f.isNew[to] && !f.movedOld {
			f.change(filepath.Join(to, rest), !isNew)
		}
	}
}

// created returns the paths that the run created, with each directory listed after its contents.
func (f *outsideFiles) created() (paths []string) {
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(f.isNew))) {
		if f.isNew[path] {
			paths = append(paths, path)
		}
	}
	return paths
}

// changedOld reports whether the run has modified a pre-existing path.
func (f *outsideFiles) changedOld() bool { return len(f.created()) < len(f.isNew) }

// removeDir removes a run's directory, even if the test has made parts of it read-only.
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
	_ = os.RemoveAll(dir) // leftovers are harmless, because no other run uses this directory
}

// retention is the minimum time for which a run's files are kept in the user's cache directory.
const retention = 7 * 24 * time.Hour

// keepFiles copies the files that a run left behind into the user's cache directory. It returns the
// directory that contains the copies, or "" if there are no files.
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

// filesLeft returns the paths of the regular files that a run left behind, keyed by the relative
// names for their copies.
func (t *test) filesLeft(temporary string, outside []string) map[string]string {
	sources := map[string]string{}
	_ = filepath.WalkDir(temporary, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			sources[strings.TrimPrefix(path, temporary)] = path
		}
		return nil // keep going after an error, because the remaining files are still useful
	})
	for _, path := range outside {
		if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		sources[t.nameOfCopy(path)] = path
	}
	return sources
}

// nameOfCopy returns the relative path under which to save a file from outside the temporary
// directory.
func (t *test) nameOfCopy(path string) string {
	if name, inPackage := strings.CutPrefix(path, t.dir+string(filepath.Separator)); inPackage {
		return filepath.Join("package", name)
	}
	volume := filepath.VolumeName(path)
	return filepath.Join("elsewhere", strings.Trim(volume, `\/?.:`), path[len(volume):])
}

// removeOlder removes the entries of dir that are older than age, unless the user has modified
// them.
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
	return errors.Join(err, to.Sync(), to.Close()) // sync, because the original may be removed next
}
