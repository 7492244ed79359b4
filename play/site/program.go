package site

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/google/renameio/v2/maybe"
	"github.com/klauspost/compress/zstd"

	"quorumlab"
)

// module is a part of the engine for browsers, in a file of its own.
type module struct {
	name string
	tags string // build tags
}

// modules are the engine for the usual runs, which the page loads at once, and one for all others.
var modules = []module{{"core", "quorumlab_core"}, {"full", "quorumlab_engine"}}

// lean lists packages that are compiled without inlining. They are smaller, and runs hardly get slower.
var lean = []string{
	"quorumlab/lab", "quorumlab/linearizability", "quorumlab/play", "quorumlab/trace", "quorumlab/raft", "quorumlab/paxos",
	"quorumlab/rsm", "quorumlab/internal/...", "github.com/...", "fmt", "encoding/json", "reflect", "time", "os", "strconv",
}

// window is the distance in which the compression finds repetitions. Zstandard with the whole program in its
// window makes an eighth less than gzip.
const window = 16 << 20

// script returns a script with the compiled module, from the user's cache if possible. A page that is
// opened from a file can load scripts, but no other files.
func (m module) script(ctx context.Context) ([]byte, error) {
	cached := ""
	if dir, err := os.UserCacheDir(); err == nil {
		cached = filepath.Join(dir, "quorumlab", fmt.Sprintf("engine-%s-%s.js", m.name, quorumlab.ID()))
		if script, err := os.ReadFile(cached); err == nil {
			return script, nil
		}
	}
	program, support, err := m.compile(ctx)
	if err != nil {
		return nil, err
	}
	script, err := m.pack(program, support)
	if err != nil {
		return nil, err
	}
	if cached != "" && os.MkdirAll(filepath.Dir(cached), 0o755) == nil {
		_ = maybe.WriteFile(cached, script, 0o644) // without a cache, the next build takes as long
	}
	return script, nil
}

// compile returns the module as WebAssembly, and the script that Go programs need in browsers.
func (m module) compile(ctx context.Context) (program, support []byte, err error) {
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
	build := []string{"build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-tags=" + m.tags, "-o", file}
	for _, path := range lean {
		build = append(build, "-gcflags="+path+"=-l")
	}
	if _, err := command(ctx, root, append(build, "./play/wasm")...); err != nil {
		return nil, nil, err
	}
	goroot, err := command(ctx, root, "env", "GOROOT")
	if err != nil {
		return nil, nil, err
	}
	support, err = os.ReadFile(filepath.Join(strings.TrimSpace(goroot), "lib", "wasm", "wasm_exec.js"))
	if err != nil {
		return nil, nil, fmt.Errorf("the Go toolchain is incomplete: %w", err)
	}
	if program, err = os.ReadFile(file); err != nil {
		return nil, nil, err
	}
	return joinData(program), support, nil
}

// pack returns a script with the module.
func (m module) pack(program, support []byte) ([]byte, error) {
	packer, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(window))
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(map[string]string{
		"support": string(support), "program": base64.StdEncoding.EncodeToString(packer.EncodeAll(program, nil)),
	})
	return fmt.Appendf(nil, "play.modules.%s = %s;\n", m.name, text), err
}

// command runs the user's go command, to compile for browsers.
func command(ctx context.Context, dir string, arguments ...string) (output string, err error) {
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
