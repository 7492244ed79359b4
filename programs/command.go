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

	"github.com/google/renameio/v2/maybe"
)

// A Command is built like the test binary. The overlay adds one file to its main package, which links
// the kernel in. The file comes first, so the //go:debug lines of the other files override its own.
const (
	addedName = "0_quorumlab.go"
	addedText = "package main\n\nimport _ \"quorumlab/programs\"\n"
)

// mapAdded is a script for -toolexec. The cover tool doesn't know overlays, so it gets the real path of
// a file like the added one.
const mapAdded = `#!/bin/sh
for word; do
	shift
	case $word in */` + addedName + `) word=$(dirname "$0")/` + addedName + `;; esac
	set -- "$@" "$word"
done
exec "$@"
`

// builtCommand is a Command that has been built.
type builtCommand struct {
	path       string
	assertions []assertion // those that have to be reached
	oldTimers  bool        // outside the simulator, it has the timer channels of Go 1.22
}

// listed is what go list says about a package.
type listed struct {
	Name, Dir, ImportPath string
	Error                 *struct{ Err string }
	Module                *struct {
		Path, Dir, GoMod, GoVersion string
		Main                        bool
	}
}

// command builds a main package.
func (b builder) command(ctx context.Context, pkg string) (built builtCommand, err error) {
	work, err := os.MkdirTemp("", "quorumlab-build-")
	if err != nil {
		return built, err
	}
	defer os.RemoveAll(work)
	built.path = b.output(pkg)
	p, err := b.find(ctx, pkg, work) // it may change b
	if err != nil {
		return built, err
	}
	directives, err := b.godebugDirectives(ctx, p)
	if err != nil {
		return built, err
	}
	added := filepath.Join(work, "added.txt")                                                                     // the go command must not take it for a package
	text, _ := json.Marshal(map[string]any{"Replace": map[string]string{filepath.Join(p.Dir, addedName): added}}) // it has only strings
	own := filepath.Join(work, "overlay.json")
	if err := errors.Join(os.WriteFile(added, []byte(directives+addedText), 0o644), os.WriteFile(own, text, 0o644)); err != nil {
		return built, err
	}
	overlay, err := mergeOverlays(b.overlay, own, work, work)
	if err != nil {
		return built, err
	}
	arguments := slices.Concat([]string{"-o", built.path, "-overlay", overlay, "-buildvcs=false"}, b.cover)
	if b.cover != nil {
		script, forCover := filepath.Join(b.cache, "map-added.sh"), filepath.Join(b.cache, addedName)
		if err := errors.Join(maybe.WriteFile(script, []byte(mapAdded), 0o755), maybe.WriteFile(forCover, []byte(addedText), 0o644)); err != nil {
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
	settings, err := b.run(ctx, "version", "-m", built.path)
	if err != nil {
		return built, err
	}
	built.oldTimers = strings.Contains(settings, "asynctimerchan=1")
	return built, keep(built.path)
}

// find returns a main package in a folder to which the overlay can add a file. If the test's module can't
// provide that, find changes the builder to use another go.mod, in the folder work.
func (b *builder) find(ctx context.Context, pkg, work string) (p listed, err error) {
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
			return p, fmt.Errorf("there is no folder %s; name that of a main package, from the folder of the test", path)
		}
	case versioned:
		if err = os.WriteFile(filepath.Join(work, "go.mod"), []byte("module "+temporaryModule+"\n"), 0o644); err == nil {
			_, err = b.moveTo(ctx, work, work)
		}
		if err == nil {
			_, err = b.run(ctx, "get", pkg)
		}
		if err != nil {
			return p, err
		}
	}
	p, err = b.list(ctx, path)
	if err == nil && local && p.Module == nil { // another module
		if path, err = b.moveToModuleOf(ctx, filepath.Clean(path), work); err == nil {
			p, err = b.list(ctx, path)
		}
	}
	switch {
	case err != nil:
		return p, err
	case p.Name == "" && p.Error != nil:
		return p, fmt.Errorf("%s\n%s", p.Error.Err, cmp.Or(b.usingCgo(ctx, path), "Name a main package: a folder, such as ./cmd/db, an import path, or one with @version."))
	case p.Name != "main":
		return p, fmt.Errorf("this is package %s; name a main package, or use programs.Func", p.Name)
	}
	modules, err := b.run(ctx, "env", "GOMODCACHE")
	if err != nil || p.Module == nil {
		return p, err
	}
	name, cached := strings.CutPrefix(p.Module.Dir, modules+"/")
	if !cached {
		return p, nil
	}
	// The go command allows no overlay in the module cache.
	copied := filepath.Join(b.cache, "modules", name)
	if err = copyModule(p.Module.Path, p.Module.Dir, copied); err == nil && !versioned {
		_, err = b.moveTo(ctx, b.dir, work)
	}
	edits := []string{"edit", "-replace", p.Module.Path + "=" + copied}
	if err == nil && versioned {
		edits, err = b.addReplacements(ctx, edits, copied)
	}
	if err == nil {
		_, err = b.run(ctx, "mod", append(edits, filepath.Join(work, "go.mod"))...)
	}
	p.Dir = copied + strings.TrimPrefix(p.Dir, p.Module.Dir)
	return p, err
}

func (b builder) list(ctx context.Context, path string) (p listed, err error) {
	out, err := b.run(ctx, "list", "-e", "-find", "-json", path)
	if err != nil {
		return p, err
	}
	return p, json.Unmarshal([]byte(out), &p)
}

// kernelPackages returns the packages that a Command initialises before its machine boots, as the runtime
// names them, each between commas.
func (b builder) kernelPackages(ctx context.Context) (string, error) {
	out, err := b.run(ctx, "list", "-overlay", b.overlay, "-deps", "quorumlab/programs")
	all := ","
	for name := range strings.FieldsSeq(out) {
		last := strings.LastIndex(name, "/") + 1
		all += name[:last] + strings.ReplaceAll(name[last:], ".", "%2e") + ","
	}
	return all, err
}
