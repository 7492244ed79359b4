//go:build linux

package programs_test

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// The go command does not see the programs' sources, because other processes compile them.
func TestBrokenProgramIsNeverCachedPass(t *testing.T) {
	testflags.OnlySlow(t)
	testflags.NeverCache()
	dir := t.TempDir()
	runGo := func(arguments ...string) (string, error) {
		// The go command caches no test that has opened a recently modified file.
		require.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
			return os.Chtimes(path, time.Time{}, time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC))
		}))
		command := exec.Command("go", arguments...)
		command.Dir = dir
		command.Env = append(os.Environ(), "GOFLAGS=", "GOWORK=off")
		out, err := command.CombinedOutput()
		return string(out), err
	}
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/cached")))
	for _, name := range []string{"go.mod", "go.sum"} {
		content, err := os.ReadFile(filepath.Join("..", name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o644))
	}
	root, err := filepath.Abs("..")
	require.NoError(t, err)
	out, err := runGo("mod", "edit", "-module=mine", "-require=quorumlab@v0.0.0", "-replace=quorumlab="+root)
	require.NoError(t, err, out)

	test := []string{"test", "-vet=off", "-ldflags=-w", "./..."}
	out, err = runGo(test...)
	require.NoError(t, err, out)

	sources, err := filepath.Glob(filepath.Join(dir, "cmd", "*", "main.go"))
	require.NoError(t, err)
	for _, path := range sources {
		source, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, bytes.Replace(source, []byte("isBroken = false"), []byte("isBroken = true"), 1), 0o644))
	}
	out, _ = runGo(test...)
	require.Regexp(t, `(?m)^ok\s+mine/control\s+\(cached\)`, out, "the go command must be caching other tests")
	for _, pkg := range []string{"command", "queue", "build", "script"} {
		assert.Regexp(t, `(?m)^FAIL\s+mine/`+pkg+`\s+\d`, out)
	}
}
