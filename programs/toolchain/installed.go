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

// Go is the toolchain that the go command uses in the current folder.
type Go struct{ Root, Version string }

// Installed returns the toolchain of the go command in the path.
func Installed() (Go, error) { return queryGo(context.Background()) }

var errNoGo = errors.New("this needs the go command, which is not in the PATH; install it from https://go.dev/dl")

// queryGo returns the toolchain that the go command in the path uses with more variables in its environment.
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
		version = "older than go1.16" // which added GOVERSION
	}
	return Go{strings.TrimSpace(root), version}, nil
}

// outputOf runs a command. An error has the command's complaint.
func outputOf(c *exec.Cmd) (string, error) {
	out, err := c.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("%w: %s", err, bytes.TrimSpace(failed.Stderr))
	}
	return strings.TrimSpace(string(out)), err
}

// OutsideModuleCache returns the toolchain with a Root to which an overlay can apply. The go command
// downloads toolchains into the module cache, and allows no overlay there. Such a toolchain gets a
// symbolic link in the folder.
func (g Go) OutsideModuleCache(dir string) (Go, error) {
	out, err := outputOf(g.Command(context.Background(), "env", "GOMODCACHE"))
	if err != nil { // other releases don't know our experiment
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
		return g, fmt.Errorf("the go command has downloaded %s, and Quorumlab can't link to it; install that release from go.dev/dl: %w", g.Version, err)
	}
	return Go{link, g.Version}, nil
}

// Command returns a call of this toolchain's go command, with [Experiment]. It never switches to
// another toolchain, because the overlay would not apply to that. Append to its Env to add variables.
func (g Go) Command(ctx context.Context, arguments ...string) *exec.Cmd {
	program, err := exec.LookPath(filepath.Join(g.Root, "bin", "go"))
	if err != nil { // some distributions keep it elsewhere
		program = "go"
	}
	c := exec.CommandContext(ctx, program, arguments...)
	c.Env = append(os.Environ(), "GOROOT="+g.Root, "GOTOOLCHAIN=local", "GOEXPERIMENT="+Experiment)
	return c
}
