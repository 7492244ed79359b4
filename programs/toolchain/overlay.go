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

// Experiment is the value of GOEXPERIMENT that the build needs. Otherwise the addresses of the heap
// are random, and with them the order of maps whose keys are pointers.
const Experiment = "norandomizedheapbase64"

// Tag is the build tag for code that needs the overlay.
const Tag = "quorumlab"

// added contains the new files, named package.go.txt or package.subject.go.txt, with _ for /.
//
//go:embed added
var added embed.FS

// Overlay writes an overlay for the toolchain to a folder, and returns the path of its overlay.json.
// The path depends on the content and on Root, so an overlay that exists is used again.
func (g Go) Overlay(dir string) (string, error) {
	return g.overlay(dir, changes, "*")
}

// PortableOverlay is like [Go.Overlay], but only for time, random numbers and goroutines. It applies on every
// operating system and architecture. Files stay real, and there are no sockets.
func (g Go) PortableOverlay(dir string) (string, error) {
	return g.overlay(dir, slicesOf(portable, noSockets), portableFiles...)
}

// overlay writes an overlay with some changes, and the added files that match a pattern.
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

// addRoot ends each file with a comment that names Root. The compiler records the whole path of a replaced file,
// but the build cache ignores where a toolchain is. Without the comment, a program could have the paths of the same
// toolchain in another folder, and would take the standard library for the code under test.
func (g Go) addRoot(files map[string][]byte) {
	for name, text := range files {
		files[name] = fmt.Appendf(text, "\n// GOROOT=%q\n", g.Root)
	}
}

// generate returns the changed and added files by their names below src.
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
		matches, _ := fs.Glob(added, "added/"+pattern) // the patterns are valid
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

// change is a change of one place in the toolchain.
type change struct {
	name string // what it is for
	file string // below src; ARCH is the architecture
	old  string // occurs exactly once
	new  string // replaces old; with after, it follows old
	// after inserts new behind old.
	after bool
}

func (c change) apply(text []byte) ([]byte, error) {
	if n := bytes.Count(text, []byte(c.old)); n != 1 {
		return nil, fmt.Errorf("%s: %s contains %q %d times instead of once", c.name, c.file, strings.TrimSpace(c.old), n)
	}
	replacement := c.new
	if c.after {
		replacement = c.old + c.new
	}
	return bytes.Replace(text, []byte(c.old), []byte(replacement), 1), nil
}

// sum returns a short hash of files.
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

// replaceFile writes a file in one step, because another test may be writing the same one.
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
