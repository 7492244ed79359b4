package site

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/google/renameio/v2/maybe"

	"quorumlab"
	"quorumlab/play/page"
)

// programScript returns a script with the compiled engine, from the user's cache if possible. A page that is
// opened from a file can load scripts, but no other files.
func programScript(ctx context.Context) ([]byte, error) {
	cached := ""
	if dir, err := os.UserCacheDir(); err == nil {
		cached = filepath.Join(dir, "quorumlab", "engine-"+quorumlab.ID()+".js")
		if script, err := os.ReadFile(cached); err == nil {
			return script, nil
		}
	}
	program, support, err := compile(ctx)
	if err != nil {
		return nil, err
	}
	packed, err := page.Pack(program)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(map[string]string{"support": string(support), "program": packed})
	if err != nil {
		return nil, err
	}
	script := fmt.Appendf(nil, "play.compiled = %s;\n", text)
	if cached != "" && os.MkdirAll(filepath.Dir(cached), 0o755) == nil {
		_ = maybe.WriteFile(cached, script, 0o644) // without a cache, the next build takes as long
	}
	return script, nil
}

// compile returns the engine as WebAssembly, and the script that Go programs need in browsers.
func compile(ctx context.Context) (program, support []byte, err error) {
	dir, err := os.MkdirTemp("", "quorumlab-")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(dir)
	root, err := quorumlab.Unpack(dir)
	if err != nil {
		return nil, nil, err
	}
	file := filepath.Join(dir, "engine.wasm")
	if _, err := runGo(ctx, root, "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", file, "./play/wasm"); err != nil {
		return nil, nil, err
	}
	goroot, err := runGo(ctx, root, "env", "GOROOT")
	if err != nil {
		return nil, nil, err
	}
	support, err = os.ReadFile(filepath.Join(strings.TrimSpace(goroot), "lib", "wasm", "wasm_exec.js"))
	if err != nil {
		return nil, nil, fmt.Errorf("the Go toolchain is incomplete: %w", err)
	}
	program, err = os.ReadFile(file)
	return program, support, err
}

// runGo runs the user's go command, to compile for browsers.
func runGo(ctx context.Context, dir string, arguments ...string) (output string, err error) {
	c := exec.CommandContext(ctx, "go", arguments...)
	c.Dir, c.Env = dir, append(os.Environ(), "GOOS=js", "GOARCH=wasm", "GOWORK=off", "GOFLAGS=")
	var errOut strings.Builder
	c.Stderr = &errOut
	out, err := c.Output()
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return "", errors.New("compiling the player for browsers needs the go command, which is not in the PATH; install it from https://go.dev/dl")
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err != nil:
		return "", fmt.Errorf("go %s: %w\n%s", arguments[0], err, strings.TrimSpace(errOut.String()))
	}
	return string(out), nil
}
