package seeded

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// childBuilder builds the programs that a package's tests start. It builds them on demand, because
// tests compute their paths at run time, and because the module of a course lab often contains many
// programs that do not compile.
type childBuilder struct {
	*builder
	test   *binary
	module string // root directory of the module

	mu     sync.Mutex
	byPath map[string]knownProgram
	built  map[string]string // binary paths, keyed by the formatted program value
}

// knownProgram caches the binary for a path. It remains valid while the file's size and
// modification time are unchanged.
type knownProgram struct {
	version string
	binary  string
}

// unsupportedProgram explains why a program cannot run deterministically. Its text completes the
// sentence "the test starts the program X, which ...".
type unsupportedProgram string

func (u unsupportedProgram) Error() string { return string(u) }

// allowChildren lets the tests in a binary start other programs. These programs may be anywhere in
// the module, so if the tests depend on os/exec, the source hash is extended to cover the whole
// module.
func (b *builder) allowChildren(test *binary, needed []listed) error {
	if b.Portable {
		return nil
	}
	module := moduleOf(test.dir)
	test.children = &childBuilder{builder: b, test: test, module: module, byPath: map[string]knownProgram{}, built: map[string]string{}}
	if !slices.ContainsFunc(needed, func(p listed) bool { return isInside(module, p.Dir) && slices.Contains(p.Imports, "os/exec") }) {
		return nil
	}
	hash := sha256.New()
	io.WriteString(hash, test.hash)
	for _, path := range sourceFiles(module) {
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		fmt.Fprintf(hash, "%s %d\n%s", strings.TrimPrefix(path, module), len(text), text)
	}
	test.hash = fmt.Sprintf("%x", hash.Sum(nil)[:16])
	return nil
}

// binaryFor returns the instrumented binary to run instead of the binary at path. The original is
// never executed, so it may be stale or missing. The error is fs.ErrNotExist if neither the file
// nor its source code exists.
func (b *childBuilder) binaryFor(ctx context.Context, path string) (string, error) {
	if path == b.test.path || path == "/proc/self/exe" {
		return b.test.path, nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	var version string
	if info, err := os.Stat(path); err == nil {
		version = fmt.Sprint(info.Size(), info.ModTime())
	}
	if known, ok := b.byPath[path]; ok && known.version == version {
		return known.binary, nil
	}
	p, err := findProgram(b.module, path)
	if err != nil {
		return "", err
	}
	key := fmt.Sprintf("%q", p)
	if b.built[key] == "" {
		output := filepath.Join(b.work, fmt.Sprintf("%x.child", sha256.Sum256([]byte(b.test.path+key))))
		if err := b.buildProgram(ctx, p, output); err != nil {
			return "", fmt.Errorf("the test starts %s, which does not compile: %w", b.test.shorten(path), err)
		}
		b.built[key] = output
	}
	b.byPath[path] = knownProgram{version, b.built[key]}
	return b.built[key], nil
}

func (b *childBuilder) buildProgram(ctx context.Context, p program, output string) error {
	const added = "0_quorumlab.go"
	targets := p.files
	if targets == nil {
		targets = []string{"."}
	}
	var flags []string
	if p.tags != "" {
		flags = append(flags, "-tags="+p.tags+","+b.Tags)
	}
	needed, err := b.list(ctx, p.dir, slices.Concat(flags, []string{"-deps"}, targets)...)
	if err != nil {
		return err
	}
	// Put the file that imports the simulated kernel in the base overlay, so that it is still
	// present if compile repeats a failed build with the user's original files.
	base := *b.builder
	base.replace = maps.Clone(b.replace)
	base.replace[filepath.Join(p.dir, added)], err = b.keep(importKernel("main"))
	if err != nil {
		return err
	}
	replace := maps.Clone(base.replace)
	for _, one := range needed {
		switch {
		case one.ImportPath == "plugin":
			return unsupportedProgram("loads plugins")
		case one.Standard:
		case len(one.CgoFiles) > 0:
			return unsupportedProgram("uses cgo")
		case !isInside(b.modules, one.Dir):
			if err := b.addAtomicPoints(one, replace); err != nil {
				return err
			}
		}
	}
	if p.files != nil {
		targets = append([]string{added}, p.files...)
	}
	flags = append(flags, "-buildvcs=false", "-ldflags=-w "+p.linkerFlags, "-o", output)
	return base.compile(ctx, p.dir, replace, "build", append(flags, targets...)...)
}

// moduleOf returns the root of the module that contains dir. In GOPATH mode, it returns the
// enclosing src directory.
func moduleOf(dir string) string {
	withoutModule := dir
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, "go.mod")); err == nil {
			return at
		}
		if filepath.Base(at) == "src" && withoutModule == dir {
			withoutModule = at
		}
	}
	return withoutModule
}

func isInside(dir, path string) bool {
	return path == dir || strings.HasPrefix(path, dir+string(filepath.Separator))
}

// sourceFiles returns a module's Go files, excluding tests and unreadable directories.
func sourceFiles(module string) (paths []string) {
	_ = fs.WalkDir(os.DirFS(module), ".", func(path string, file fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return nil
		}
		name := file.Name()
		ignored := name[0] == '.' || name == "vendor" || name == "node_modules"
		if ignored && file.IsDir() {
			return fs.SkipDir
		}
		if !ignored && file.Type().IsRegular() && strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			paths = append(paths, filepath.Join(module, path))
		}
		return nil
	})
	return paths
}
