package programs_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/toolchain"
)

// TestOverlay checks each of the overlay's patches against the installed toolchain. If a new Go
// release has moved the code that a patch depends on, the error names the release and the patch.
func TestOverlay(t *testing.T) {
	g, err := toolchain.Installed()
	require.NoError(t, err)
	_, err = g.Overlay(t.TempDir())
	require.NoError(t, err)

	goroot := t.TempDir()
	path := filepath.Join(goroot, "src", "runtime", "rand.go")
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte("package other\n"), 0o644))
	_, err = toolchain.Go{Root: goroot, Version: "go1.99"}.Overlay(t.TempDir())
	assert.ErrorContains(t, err, "go1.99: random numbers from the seed: runtime/rand.go")
	assert.ErrorContains(t, err, "0 times instead of once")
}

// The overlay rejects an unknown Go release, because its patches may apply cleanly and still be
// insufficient.
func TestOverlayRejectsUnknownGoRelease(t *testing.T) {
	g, err := toolchain.Installed()
	require.NoError(t, err)
	for version, known := range map[string]bool{"go1.27rc1": true, "go1.27.5 X:nodwarf5": true, "go1.26.8": false, "devel go1.270-abc": false, "": false} {
		g.Version = version
		_, err := g.Overlay(t.TempDir())
		if known {
			assert.NoError(t, err)
		} else {
			assert.ErrorContains(t, err, "supports Go 1.27, but the go command is "+version+". In bash or zsh, prefix your command with GOTOOLCHAIN=go1.27")
		}
	}
}

// The same Go installation at three different paths needs a separate overlay for each path.
func TestOverlayWorksWithRelocatedToolchain(t *testing.T) {
	installed, err := toolchain.Installed()
	require.NoError(t, err)
	cache, modules := t.TempDir(), t.TempDir()
	moved, downloaded := filepath.Join(t.TempDir(), "go"), filepath.Join(modules, "toolchain@v0.0.1")
	if err := errors.Join(os.Symlink(installed.Root, moved), os.Symlink(installed.Root, downloaded)); err != nil {
		t.Skip(err)
	}
	t.Setenv("GOMODCACHE", modules)
	for _, root := range []string{installed.Root, moved, downloaded} {
		g, err := toolchain.Go{Root: root, Version: installed.Version}.OutsideModuleCache(cache)
		require.NoError(t, err)
		overlay, err := g.Overlay(cache)
		require.NoError(t, err)
		list := g.Command(t.Context(), "list", "-find", "-overlay", overlay, "-f", "{{.GoFiles}}", "time")
		list.Dir = cache // outside our module, whose requirements are not in this module cache
		files, err := list.CombinedOutput()
		require.NoError(t, err, "%s", files)
		assert.Contains(t, string(files), "quorumlab.go", root)
	}
}

// This test builds with the same Go installation at two paths and a shared build cache. The simulator
// recognises the standard library by its file paths, so one build must not reuse the other's paths.
func TestRelocatedToolchainKeepsItsSourcePaths(t *testing.T) {
	testflags.OnlyExhaustive(t) // compiles the runtime
	installed, err := toolchain.Installed()
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), "main.go")
	require.NoError(t, os.WriteFile(program, []byte(`package main
import "runtime"
func main() {
	_, file, _, _ := runtime.Caller(1) // in proc.go, which the overlay replaces
	print(file)
}`), 0o644))
	for range 2 {
		g := toolchain.Go{Root: filepath.Join(t.TempDir(), "go"), Version: installed.Version}
		if err := os.Symlink(installed.Root, g.Root); err != nil {
			t.Skip(err)
		}
		list, err := g.Overlay(t.TempDir())
		require.NoError(t, err)
		run := g.Command(t.Context(), "run", "-overlay", list, program)
		run.Env = append(run.Env, "CGO_ENABLED=0")
		out, err := run.CombinedOutput()
		require.NoError(t, err, "%s", out)
		assert.Equal(t, filepath.Join(g.Root, "src", "runtime", "proc.go"), filepath.Clean(string(out)))
	}
}

func TestBuildWithOverlay(t *testing.T) {
	testflags.OnlySlow(t) // slow tier only, because this package's other tests already build with the overlay
	testflags.NeverCache()
	g, err := toolchain.Installed()
	require.NoError(t, err)
	g, err = g.OutsideModuleCache(t.TempDir())
	require.NoError(t, err)
	list, err := g.Overlay(t.TempDir())
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), "main.go")
	require.NoError(t, os.WriteFile(program, []byte(`package main
import ("fmt"; "net"; "os"; "runtime")
func main() {
	net.LabNewSocket, os.LabExit = nil, nil
	m := map[int]int{}
	for i := range 100 { m[i] = i }
	for k := range m { fmt.Print(k, " ") } // outside of a bubble the order is random, but the program works
	fmt.Println(runtime.NumCPU())
}`), 0o644))
	run := g.Command(t.Context(), "run", "-overlay", list, program)
	run.Env = append(run.Env, "CGO_ENABLED=0") // as in the other tests, so the packages are compiled once
	out, err := run.CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.True(t, strings.HasSuffix(string(out), " 1\n"), "%s", out)
}

// TestMapOrder checks that maps work correctly with the overlay, and that their iteration order
// does not depend on the addresses in their keys.
func TestMapOrder(t *testing.T) {
	testflags.OnlySlow(t)
	testflags.NeverCache()
	g, err := toolchain.Installed()
	require.NoError(t, err)
	g, err = g.OutsideModuleCache(t.TempDir())
	require.NoError(t, err)
	list, err := g.Overlay(t.TempDir())
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), "maporder")
	build := g.Command(t.Context(), "build", "-overlay", list, "-o", program, "./testdata/maporder")
	build.Env = append(build.Env, "CGO_ENABLED=0")
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)

	run := func(addresses string) string {
		out, err := exec.Command(program, addresses).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	first := run("1")
	assert.Contains(t, first, "sync.Map")
	assert.Equal(t, first, run("2"))
	assert.Equal(t, first, run("3"))
}
