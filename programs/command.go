package programs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"quorumlab/internal/system/atomicfile"
)

// A Command is built in the same way as the test binary, except that the overlay adds a file to its
// main package to link in the simulated kernel. The file's name sorts first, so that //go:debug
// directives in the package's other files take precedence.
const (
	addedName = "0_quorumlab.go"
	addedText = "package main\n\nimport _ \"quorumlab/programs\"\n"
)

// mapAdded is a -toolexec script for coverage builds. The cover tool does not support overlays, so
// the script replaces the path of the added file with the path of an equivalent real file.
const mapAdded = `#!/bin/sh
for word; do
	shift
	case $word in */` + addedName + `) word=$(dirname "$0")/` + addedName + `;; esac
	set -- "$@" "$word"
done
exec "$@"
`

// builtCommand describes the compiled binary of a Command.
type builtCommand struct {
	path       string
	assertions []assertion // assertions that some run must reach
}

// listedPackage is the output of "go list -json" for a package.
type listedPackage struct {
	Name, Dir, ImportPath string
	Error                 *struct{ Err string }
	Module                *struct {
		Path, Dir, GoMod, GoVersion string
		Main                        bool
	}
}

// command builds a main package for the simulator.
func (b builder) command(ctx context.Context, pkg string) (built builtCommand, err error) {
	work, err := os.MkdirTemp("", "quorumlab-build-")
	if err != nil {
		return built, err
	}
	defer os.RemoveAll(work)
	built.path = b.output(pkg)
	p, err := b.find(ctx, pkg, work) // may modify b
	if err != nil {
		return built, err
	}
	directives, err := b.godebugDirectives(ctx, p)
	if err != nil {
		return built, err
	}
	// Avoid the .go extension, so that the go command does not treat the directory as a package.
	added := filepath.Join(work, "added.txt")
	// Marshal cannot fail, because the value contains only strings.
	text, _ := json.Marshal(map[string]any{"Replace": map[string]string{filepath.Join(p.Dir, addedName): added}})
	addedOverlay := filepath.Join(work, "overlay.json")
	if err := errors.Join(os.WriteFile(added, []byte(directives+addedText), 0o644), os.WriteFile(addedOverlay, text, 0o644)); err != nil {
		return built, err
	}
	overlay, err := mergeOverlays(b.overlay, addedOverlay, work, work)
	if err != nil {
		return built, err
	}
	arguments := slices.Concat([]string{"-o", built.path, "-overlay", overlay, "-buildvcs=false"}, b.cover)
	if b.cover != nil {
		script, forCover := filepath.Join(b.cache, "map-added.sh"), filepath.Join(b.cache, addedName)
		if err := errors.Join(atomicfile.Write(script, []byte(mapAdded), 0o755), atomicfile.Write(forCover, []byte(addedText), 0o644)); err != nil {
			return built, err
		}
		arguments = append(arguments, "-toolexec", `"`+script+`"`)
	}
	if _, err := b.run(ctx, "build", append(arguments, p.ImportPath)...); err != nil {
		return built, fmt.Errorf("%w%s", err, b.usingCgo(ctx, p.ImportPath))
	}
	if built.assertions, err = b.assertions(ctx, p.ImportPath); err != nil {
		return built, err
	}
	return built, markUsed(built.path)
}

// find locates a main package in a directory to which the overlay can add a file. If the test's
// module cannot provide such a directory, find switches the builder to a temporary go.mod in the
// work directory.
func (b *builder) find(ctx context.Context, pkg, work string) (listedPackage, error) {
	path, _, versioned := strings.Cut(pkg, "@")
	local := strings.HasPrefix(pkg, ".") || filepath.IsAbs(pkg)
	switch {
	case local:
		if !filepath.IsAbs(pkg) {
			path = filepath.Join(packageDir, pkg)
		} else {
			path = pkg
		}
		if info, err := os.Stat(path); err != nil || !info.IsDir() {
			return listedPackage{}, fmt.Errorf("directory %s does not exist; specify the directory of a main package, relative to the test's directory", path)
		}
	case versioned:
		if err := b.requireInNewModule(ctx, pkg, work); err != nil {
			return listedPackage{}, err
		}
	}
	p, err := b.list(ctx, path)
	if err != nil {
		return p, err
	}
	if local && p.Module == nil { // the package belongs to a different module
		if path, err = b.moveToModuleOf(ctx, filepath.Clean(path), work); err != nil {
			return p, err
		}
		if p, err = b.list(ctx, path); err != nil {
			return p, err
		}
	}
	switch {
	case p.Name == "" && p.Error != nil:
		return p, fmt.Errorf("%s\n%s", p.Error.Err, cmp.Or(b.usingCgo(ctx, path), "Specify a main package as a directory such as ./cmd/db, an import path, or an import path with @version."))
	case p.Name != "main":
		return p, fmt.Errorf("package %s is not a main package; specify a main package, or use programs.Func", p.Name)
	case p.Module == nil:
		return p, nil
	}
	return b.copyFromModuleCache(ctx, p, work, versioned)
}

// requireInNewModule switches the builder to an empty module in the work directory, and adds a
// requirement for pkg, which has the form path@version.
func (b *builder) requireInNewModule(ctx context.Context, pkg, work string) error {
	if err := os.WriteFile(filepath.Join(work, "go.mod"), []byte("module "+temporaryModule+"\n"), 0o644); err != nil {
		return err
	}
	if _, err := b.moveTo(ctx, work, work); err != nil {
		return err
	}
	_, err := b.run(ctx, "get", pkg)
	return err
}

// copyFromModuleCache replaces a package's module with a copy, because the go command does not
// allow overlays in the module cache. It returns p unchanged if the module is not in that cache.
func (b *builder) copyFromModuleCache(ctx context.Context, p listedPackage, work string, versioned bool) (listedPackage, error) {
	modules, err := b.run(ctx, "env", "GOMODCACHE")
	if err != nil {
		return p, err
	}
	name, cached := strings.CutPrefix(p.Module.Dir, modules+"/")
	if !cached {
		return p, nil
	}
	copied := filepath.Join(b.cache, "modules", name)
	if err := copyModule(p.Module.Path, p.Module.Dir, copied); err != nil {
		return p, err
	}
	edits := []string{"edit", "-replace", p.Module.Path + "=" + copied}
	if versioned {
		edits, err = b.addReplacements(ctx, edits, copied)
	} else {
		_, err = b.moveTo(ctx, b.dir, work)
	}
	if err != nil {
		return p, err
	}
	if _, err := b.run(ctx, "mod", append(edits, filepath.Join(work, "go.mod"))...); err != nil {
		return p, err
	}
	p.Dir = copied + strings.TrimPrefix(p.Dir, p.Module.Dir)
	return p, nil
}

func (b builder) list(ctx context.Context, path string) (p listedPackage, err error) {
	out, err := b.run(ctx, "list", "-e", "-find", "-json", path)
	if err != nil {
		return p, err
	}
	return p, json.Unmarshal([]byte(out), &p)
}

// kernelPackages returns this package and its dependencies, which a [Command] binary must
// initialise before its simulated machine boots. The import paths are escaped as in the runtime's
// symbol names, and each path is enclosed in commas.
func (b builder) kernelPackages(ctx context.Context) (string, error) {
	out, err := b.run(ctx, "list", "-overlay", b.overlay, "-deps", "quorumlab/programs")
	all := ","
	for name := range strings.FieldsSeq(out) {
		last := strings.LastIndex(name, "/") + 1
		all += name[:last] + strings.ReplaceAll(name[last:], ".", "%2e") + ","
	}
	return all, err
}
