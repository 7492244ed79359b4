package resultpage

import (
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"quorumlab/internal/system/atomicfile"
	"quorumlab/internal/system/outfile"
)

const (
	pageName = "index.html"
	// fragmentDir contains one fragment per test, however many times the test has run.
	fragmentDir = ".quorumlab-results"
	// lockTimeout keeps a suspended process from blocking other tests forever.
	lockTimeout = 30 * time.Second
)

// cache contains the rendered sections by fragment path, so that a process does not render all
// sections again after every test. Its lock serialises the process's updates to the page.
var cache = struct {
	sync.Mutex
	entries map[string]*entry
	page    []byte // the page that this process last wrote
}{entries: make(map[string]*entry)}

// entry is a rendered section.
type entry struct {
	*section
	row, body []byte                 // HTML for the table of contents and for the section
	sources   map[string]fs.FileInfo // the fragment and the directories, or nil for a missing one
}

// publish replaces the section of a test, and reports whether the page shows it. The page omits a
// test that passed without figures. Other sections of the same top-level test are removed if they
// are obsolete, so that a renamed subtest does not leave its failure behind.
func publish(root string, s *section, isObsolete func(*section) bool) (isShown bool, err error) {
	if err := s.makeRelative(root); err != nil {
		return false, err
	}
	if !s.belongsOnPage(root) && fragments(root, s.family()) == nil {
		return false, nil
	}
	if err := os.MkdirAll(filepath.Join(root, fragmentDir), 0o777); err != nil {
		return false, err
	}
	unlock := lock(root)
	defer unlock()

	own := filepath.Join(root, fragmentDir, s.id()+".json")
	if old, err := readFragment(own); err == nil {
		s.keepExcluded(old)
	}
	delete(cache.entries, own)
	isShown = s.belongsOnPage(root)
	if isShown {
		err = writeFragment(own, s)
	} else {
		err = os.RemoveAll(own)
	}
	if err != nil {
		return false, err
	}

	var entries []*entry
	unreadable := 0
	family := s.family()
	for _, path := range fragments(root, "") {
		e, err := load(root, path)
		if err != nil {
			unreadable++
			continue
		}
		isRelative := path != own && strings.HasPrefix(filepath.Base(path), family)
		isReplaced := isRelative && isObsolete(e.section)
		if isReplaced || e.body == nil {
			_ = os.Remove(path) // if this fails, a later update tries again
			continue
		}
		entries = append(entries, e)
	}
	previous := cache.page
	cache.page = renderPage(entries, unreadable)
	return isShown, outfile.Rewrite(filepath.Join(root, pageName), previous, cache.page)
}

// lock excludes other goroutines and processes. The operating system releases the lock of a process
// that is killed. If locking fails, we continue anyway: files are replaced atomically, so at worst
// a section is missing until the next update.
func lock(root string) (unlock func()) {
	cache.Lock()
	ctx, cancel := context.WithTimeout(context.Background(), lockTimeout)
	defer cancel()
	// Package outfile locks root itself, and Windows cannot lock a directory.
	file := flock.New(filepath.Join(root, fragmentDir, "lock"))
	_, _ = file.TryLockContext(ctx, time.Millisecond)
	return func() {
		_ = file.Close()
		cache.Unlock()
	}
}

// belongsOnPage reports whether the test failed, or wrote a figure or a replay page.
func (s *section) belongsOnPage(root string) bool {
	isVisual := func(name string) bool { return filepath.Ext(name) == ".svg" || filepath.Ext(name) == ".html" }
	hasFigures := func(dir string) bool { return slices.ContainsFunc(listFiles(filepath.Join(root, dir)), isVisual) }
	return s.overall().fails() || slices.ContainsFunc(s.dirs(), hasFigures)
}

// fragments returns the paths of the fragments whose names start with prefix.
func fragments(root, prefix string) (paths []string) {
	dir := filepath.Join(root, fragmentDir)
	for _, name := range listFiles(dir) {
		if strings.HasPrefix(name, prefix) && filepath.Ext(name) == ".json" {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// listFiles returns the sorted names of the regular files in dir, except for hidden files.
func listFiles(dir string) (names []string) {
	files, _ := os.ReadDir(dir) // the user may have deleted it
	for _, f := range files {
		if f.Type().IsRegular() && !strings.HasPrefix(f.Name(), ".") {
			names = append(names, f.Name())
		}
	}
	return names
}

func readFragment(path string) (*section, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return parseFragment(data)
}

func writeFragment(path string, s *section) error {
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return atomicfile.Write(path, data, 0o644)
}

// load returns the rendered section of a fragment. Its body is nil if all its directories have been
// deleted. The caller must hold the lock.
func load(root, path string) (*entry, error) {
	if e := cache.entries[path]; e != nil && e.isCurrent() {
		return e, nil
	}
	sources := map[string]fs.FileInfo{path: stat(path)}
	s, err := readFragment(path)
	if err != nil {
		return nil, err
	}
	listings := make(map[string][]string)
	for _, dir := range s.dirs() {
		absolute := filepath.Join(root, dir)
		sources[absolute] = stat(absolute)
		listings[dir] = listFiles(absolute)
	}
	s.dropDeleted(func(dir string) bool { return sources[filepath.Join(root, dir)] != nil })
	e := &entry{section: s, sources: sources}
	if s.dirs() != nil {
		e.row, e.body = renderRow(s), renderSection(root, s, listings)
	}
	cache.entries[path] = e
	return e, nil
}

// isCurrent reports whether the entry's fragment and directories are unchanged.
func (e *entry) isCurrent() bool {
	for path, before := range e.sources {
		now := stat(path)
		if now == nil && before == nil {
			continue
		}
		if !os.SameFile(now, before) || !now.ModTime().Equal(before.ModTime()) || now.Size() != before.Size() {
			return false
		}
	}
	return true
}

// stat returns nil if the file does not exist.
func stat(path string) fs.FileInfo {
	info, _ := os.Stat(path)
	return info
}
