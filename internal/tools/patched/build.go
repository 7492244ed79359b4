// Package patched builds and runs programs from this module with some source files replaced. It
// uses "go build -overlay", so the source tree is never modified.
package patched

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Files maps paths within the module to their new contents. A nil value deletes the file.
type Files map[string][]byte

// RequireSource returns an error unless f changes at least one non-test Go file.
func (f Files) RequireSource() error {
	if !slices.ContainsFunc(slices.Collect(maps.Keys(f)), IsSource) {
		return errors.New("changes no Go files other than tests, so there is no bug to run")
	}
	return nil
}

// IsSource reports whether name is a non-test Go source file.
func IsSource(name string) bool {
	return strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
}

// Build compiles the main package in pkgDir, relative to the module at root, with f applied. It
// writes the executable and temporary files to dir, and returns the executable's path.
func (f Files) Build(ctx context.Context, root, pkgDir, dir string) (program string, err error) {
	overlay, err := f.WriteOverlay(root, dir)
	if err != nil {
		return "", err
	}
	program = filepath.Join(dir, path.Base(pkgDir))
	if runtime.GOOS == "windows" {
		program += ".exe" // Windows requires this extension for executables
	}
	build := withChildren(Command(ctx, "go", "build", "-overlay", overlay, "-buildvcs=false", "-ldflags", "-s -w", "-o", program, "./"+pkgDir))
	build.Dir = root
	build.Env = append(os.Environ(),
		"GOTMPDIR="+dir, // an interrupted go build leaves temporary files behind
		"GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH, "GOWORK=off")
	if os.Getenv("GOGC") == "" {
		build.Env = append(build.Env, "GOGC=400") // less frequent garbage collection speeds up the compiler
	}
	out, err := build.CombinedOutput()
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err != nil:
		return "", fmt.Errorf("does not build: %w\n%s", err, strings.TrimSpace(string(out)))
	}
	return program, nil
}

// WriteOverlay writes the replacement files to dir, and returns the path of the JSON file to pass
// to "go build -overlay".
func (f Files) WriteOverlay(root, dir string) (overlay string, err error) {
	root, err = filepath.Abs(root)
	if err != nil {
		return "", err
	}
	list := struct{ Replace map[string]string }{make(map[string]string)}
	for name, content := range f {
		original := filepath.Join(root, filepath.FromSlash(name))
		if content == nil {
			list.Replace[original] = ""
			continue
		}
		changed := filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		if err := os.WriteFile(changed, content, 0o644); err != nil {
			return "", err
		}
		list.Replace[original] = changed
	}
	text, err := json.Marshal(list)
	if err != nil {
		return "", err
	}
	overlay = filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o644)
}
