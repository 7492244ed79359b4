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

	"quorumlab"
	"quorumlab/internal/system/atomicfile"
	"quorumlab/play/page"
)

// programScript returns a script that embeds the compiled engine, using the user's cache directory
// to avoid recompiling. The engine must be wrapped in a script because a page opened from a file:
// URL can load scripts but cannot fetch other files.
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
		_ = atomicfile.Write(cached, script, 0o644) // best effort: on failure, the next call recompiles
	}
	return script, nil
}

// compile builds the engine for WebAssembly. It returns the binary and Go's wasm_exec.js support
// script.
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

// runGo runs the user's go command with the environment set to target js/wasm.
func runGo(ctx context.Context, dir string, arguments ...string) (output string, err error) {
	c := exec.CommandContext(ctx, "go", arguments...)
	c.Dir, c.Env = dir, append(os.Environ(), "GOOS=js", "GOARCH=wasm", "GOWORK=off", "GOFLAGS=")
	var errOut strings.Builder
	c.Stderr = &errOut
	out, err := c.Output()
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return "", errors.New("compiling the player to WebAssembly requires the go command, which was not found in PATH; install it from https://go.dev/dl")
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err != nil:
		return "", fmt.Errorf("go %s: %w\n%s", arguments[0], err, strings.TrimSpace(errOut.String()))
	}
	return string(out), nil
}
