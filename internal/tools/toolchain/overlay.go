package toolchain

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Experiment is the GOEXPERIMENT value that builds with the overlay require. Without it, Go
// randomises the heap's base address, so printed addresses could not be recognised and masked.
const Experiment = "norandomizedheapbase64"

// Tag is the build tag for code that compiles only with the overlay.
const Tag = "quorumlab"

// added contains the files that the overlay adds to the standard library. They are named
// PACKAGE.go.txt or PACKAGE.TOPIC.go.txt, with each slash in the import path replaced by an
// underscore.
//
//go:embed added
var added embed.FS

// Overlay writes an overlay for the toolchain below dir, and returns the path of its overlay.json
// file. The path is derived from the overlay's contents and from Root, so an existing overlay is
// reused.
func (g Go) Overlay(dir string) (string, error) {
	return g.overlay(dir, changes, "*")
}

// PortableOverlay is like [Go.Overlay], but simulates only time, random numbers and goroutine
// scheduling, so it works on every operating system and architecture. Programs use the real file
// system and cannot open sockets.
func (g Go) PortableOverlay(dir string) (string, error) {
	return g.overlay(dir, slicesOf(portable, noSockets), portableFiles...)
}

// overlay writes an overlay that consists of the given changes and of the added files that match
// any of the patterns.
func (g Go) overlay(dir string, changes []change, patterns ...string) (string, error) {
	files, err := g.generate(changes, patterns)
	if err := errors.Join(g.checkRelease(), err); err != nil {
		return "", err
	}
	g.addRoot(files)
	dir = filepath.Join(dir, "overlay-"+sum(files))
	list := filepath.Join(dir, "overlay.json")
	if _, err := os.Stat(list); err == nil {
		return list, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	replace := make(map[string]string)
	for name, text := range files {
		path := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		if err := replaceFile(path, text); err != nil {
			return "", err
		}
		replace[filepath.Join(g.Root, "src", filepath.FromSlash(name))] = path
	}
	text, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return "", err
	}
	return list, replaceFile(list, text)
}

// addRoot appends a comment containing Root to each file, so that Root becomes part of the build
// cache key. The compiler records the full path of a replaced file, but the build cache ignores the
// toolchain's location. Without the comment, a binary could contain paths from a copy of the
// toolchain in another directory, and would then mistake the standard library for the code under
// test.
func (g Go) addRoot(files map[string][]byte) {
	for name, text := range files {
		files[name] = fmt.Appendf(text, "\n// GOROOT=%q\n", g.Root)
	}
}

// generate returns the contents of the patched and added files, keyed by their paths relative to
// GOROOT/src.
func (g Go) generate(changes []change, patterns []string) (map[string][]byte, error) {
	files := make(map[string][]byte)
	for _, c := range changes {
		c.file = strings.ReplaceAll(c.file, "ARCH", runtime.GOARCH)
		text, read := files[c.file]
		if !read {
			var err error
			if text, err = os.ReadFile(filepath.Join(g.Root, "src", filepath.FromSlash(c.file))); err != nil {
				return nil, fmt.Errorf("%s: %s: %w", g.Version, c.name, err)
			}
		}
		text, err := c.apply(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", g.Version, err)
		}
		files[c.file] = text
	}
	var names []string
	for _, pattern := range patterns {
		matches, _ := fs.Glob(added, "added/"+pattern) // cannot fail: the patterns are valid
		names = append(names, matches...)
	}
	for _, name := range names {
		text, err := fs.ReadFile(added, name)
		if err != nil {
			return nil, err
		}
		dir, subject, _ := strings.Cut(strings.TrimSuffix(filepath.Base(name), ".go.txt"), ".")
		files[strings.ReplaceAll(dir, "_", "/")+"/quorumlab"+subject+".go"] = text
	}
	return files, nil
}

// change is a patch to a single location in the toolchain's source code.
type change struct {
	name string // purpose of the patch, for error messages
	file string // path relative to GOROOT/src; "ARCH" is replaced by GOARCH
	old  string // text to search for, which must occur exactly once unless all is set
	new  string // replacement text
	// If after is true, new is inserted after old instead of replacing it.
	after bool
	// If all is true, the change applies to every occurrence of old, which must occur at least once.
	all bool
}

func (c change) apply(text []byte) ([]byte, error) {
	if n := bytes.Count(text, []byte(c.old)); n == 0 || n > 1 && !c.all {
		return nil, fmt.Errorf("%s: %s contains %q %d times instead of once", c.name, c.file, strings.TrimSpace(c.old), n)
	}
	replacement := c.new
	if c.after {
		replacement = c.old + c.new
	}
	return bytes.ReplaceAll(text, []byte(c.old), []byte(replacement)), nil
}

// sum returns a short hash of the names and contents of files.
func sum(files map[string][]byte) string {
	h := sha256.New()
	var names []string
	for name := range files {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		fmt.Fprintf(h, "%s %d\n%s", name, len(files[name]), files[name])
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:8])
}

// replaceFile writes a file atomically, because another test may be writing the same file
// concurrently.
func replaceFile(path string, text []byte) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".new-*")
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if e := f.Close(); err == nil {
		err = e
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		os.Remove(f.Name())
	}
	return err
}
