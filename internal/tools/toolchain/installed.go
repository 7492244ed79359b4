package toolchain

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Go identifies a Go toolchain by its GOROOT and version.
type Go struct{ Root, Version string }

// Installed returns the toolchain that the go command in PATH uses in the current directory.
func Installed() (Go, error) { return queryGo(context.Background()) }

var errNoGo = errors.New("this requires the go command, which is not in PATH; install it from https://go.dev/dl")

// queryGo is like Installed, but runs the go command with additional environment variables.
func queryGo(ctx context.Context, env ...string) (Go, error) {
	c := exec.CommandContext(ctx, "go", "env", "GOROOT", "GOVERSION")
	c.Env = append(os.Environ(), env...)
	out, err := outputOf(c)
	if errors.Is(err, exec.ErrNotFound) {
		return Go{}, errNoGo
	}
	if err != nil {
		return Go{}, fmt.Errorf("go env: %w", err)
	}
	root, version, found := strings.Cut(out, "\n")
	if !found {
		version = "older than go1.16" // GOVERSION was added in Go 1.16
	}
	return Go{strings.TrimSpace(root), version}, nil
}

// outputOf runs a command and returns its trimmed standard output. If the command fails, the error
// includes its standard error.
func outputOf(c *exec.Cmd) (string, error) {
	out, err := c.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("%w: %s", err, bytes.TrimSpace(failed.Stderr))
	}
	return strings.TrimSpace(string(out)), err
}

// OutsideModuleCache returns an equivalent toolchain whose Root can be overlaid. The go command
// downloads toolchains into the module cache, but does not allow overlays there, so for a
// downloaded toolchain OutsideModuleCache creates a symbolic link in dir and uses the link as Root.
func (g Go) OutsideModuleCache(dir string) (Go, error) {
	out, err := outputOf(g.Command(context.Background(), "env", "GOMODCACHE"))
	if err != nil { // unsupported releases reject our GOEXPERIMENT value
		return g, cmp.Or(g.checkRelease(), fmt.Errorf("go env GOMODCACHE: %w", err))
	}
	rel, err := filepath.Rel(out, g.Root)
	if err != nil || !filepath.IsLocal(rel) {
		return g, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return g, err
	}
	hash := sha256.Sum256([]byte(g.Root))
	link := filepath.Join(dir, fmt.Sprintf("goroot-%x", hash[:8]))
	if err := os.Symlink(g.Root, link); err != nil && !errors.Is(err, os.ErrExist) {
		return g, fmt.Errorf("cannot create a symbolic link to the downloaded %s toolchain; install that release from go.dev/dl: %w", g.Version, err)
	}
	return Go{link, g.Version}, nil
}

// Command returns a command that runs this toolchain's go tool with GOEXPERIMENT set to
// [Experiment]. The command never switches to another toolchain, because the overlay would no
// longer apply. To set more environment variables, append to its Env field.
func (g Go) Command(ctx context.Context, arguments ...string) *exec.Cmd {
	program, err := exec.LookPath(filepath.Join(g.Root, "bin", "go"))
	if err != nil { // some distributions install the go binary outside GOROOT
		program = "go"
	}
	c := exec.CommandContext(ctx, program, arguments...)
	c.Env = append(os.Environ(), "GOROOT="+g.Root, "GOTOOLCHAIN=local", "GOEXPERIMENT="+Experiment)
	return c
}
