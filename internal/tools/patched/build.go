// Package patched builds and starts programs of this module in which some files are changed. It
// uses go build -overlay, so the source stays as it is.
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

// Files has the new content of files, by their path in the module. A deleted file has nil.
type Files map[string][]byte

// RequireSource returns an error if no program would contain any of the files.
func (f Files) RequireSource() error {
	if !slices.ContainsFunc(slices.Collect(maps.Keys(f)), IsSource) {
		return errors.New("changes no Go source but tests, so there is no bug to run")
	}
	return nil
}

// IsSource reports whether a file is Go source, but no test.
func IsSource(name string) bool {
	return strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
}

// Build compiles the main package in a folder of the module in root. It writes the program and
// temporary files to dir, and returns the program's path.
func (f Files) Build(ctx context.Context, root, pkgDir, dir string) (program string, err error) {
	overlay, err := f.WriteOverlay(root, dir)
	if err != nil {
		return "", err
	}
	program = filepath.Join(dir, path.Base(pkgDir))
	if runtime.GOOS == "windows" {
		program += ".exe" // Windows only starts programs with this ending
	}
	build := withChildren(Command(ctx, "go", "build", "-overlay", overlay, "-buildvcs=false", "-ldflags", "-s -w", "-o", program, "./"+pkgDir))
	build.Dir = root
	build.Env = append(os.Environ(),
		"GOTMPDIR="+dir, // an interrupted go build leaves files there
		"GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH, "GOWORK=off")
	if os.Getenv("GOGC") == "" {
		build.Env = append(build.Env, "GOGC=400") // the compiler then needs less time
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

// WriteOverlay writes the files to dir. It returns the file for go build -overlay that lists them.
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
