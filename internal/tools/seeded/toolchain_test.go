package seeded

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/toolchain"
)

// dirWith returns a new temporary directory that contains the given files.
func dirWith(t *testing.T, files map[string]string) string {
	tree := fstest.MapFS{}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text), Mode: 0o755}
	}
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, tree))
	return dir
}

func TestGoToolchainSelection(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the stand-in for the go command is a shell script")
	}
	const (
		script   = "#!/bin/sh\ncase $GOTOOLCHAIN in go1*) %s;; esac\necho /installed\necho '%s'\n"
		switches = "echo /downloaded; echo $GOTOOLCHAIN; exit"
		offline  = "echo no such host >&2; exit 1"
		ignores  = ":"
	)
	type choice struct{ installed, behaviour, goLine, root, text string }
	choices := []choice{
		{"go1.27.0", offline, "1.27.0", "/installed", "^$"},
		{"go1.27.5", offline, "1.15", "/installed", "^$"},
		{"go1.27.5 X:nodwarf5", offline, "1.27.5", "/installed", "^$"},
		{"go1.27.9", offline, "1.27.9", "/installed", "^$"},
		{"go1.26.8", switches, "", "/downloaded", "use go1.27.*the go command is go1.26.8"},
		{"go1.99.0", switches, "1.22", "/downloaded", "use go1.27.*the go command is go1.99.0"},
		{"go1.27.0", switches, "1.27.1", "/downloaded", "go.mod requires Go 1.27.1"},
		{"go1.99.0", switches, "1.99.0", "", "run: go mod edit -go 1.27"},
		{"go1.25.10", offline, "", "", "no such host\nInstall go1.27"},
		{"go1.18.1", ignores, "", "", "ignores GOTOOLCHAIN\nInstall go1.27"},
		{"", ignores, "", "", "older than go1.16.*\nInstall go1.27"},
	}
	for _, c := range choices {
		t.Setenv("PATH", dirWith(t, map[string]string{"go": fmt.Sprintf(script, c.behaviour, c.installed)}))
		t.Setenv("GOTOOLCHAIN", "local")
		g, text, err := toolchain.Supported(t.Context(), c.goLine)
		if err != nil {
			text = err.Error()
		}
		assert.Equal(t, c.root, g.Root, "%v", c)
		assert.Regexp(t, c.text, text, "%v", c)
	}
}

func TestNewestGoDirectiveAmongModules(t *testing.T) {
	t.Chdir(dirWith(t, map[string]string{
		"go.mod":       "module course\r\n\r\ngo 1.9// old\r\n",
		"newer/go.mod": "module newer\ngo 1.27.1\n",
		"none/go.mod":  "module none\n",
	}))
	assert.Equal(t, "1.9", newestGoLine(nil))
	assert.Equal(t, "1.9", newestGoLine([]string{"./...", "course/raft"}))
	assert.Equal(t, "1.27.1", newestGoLine([]string{"newer/raft", "."}))
	assert.Empty(t, newestGoLine([]string{"none"}))
}

// The real go command must switch to a supported toolchain if an older release is selected.
func TestOlderGoIsReplaced(t *testing.T) {
	testflags.OnlyExhaustive(t) // downloads Go toolchains
	const source = `package raft
import ("runtime"; "strings"; "testing")
func TestRelease(t *testing.T) {
	if !strings.HasPrefix(runtime.Version(), "go1.27") {
		t.Fatal(runtime.Version())
	}
}`
	t.Setenv("GOTOOLCHAIN", "go1.26.8")
	o := options(t)
	o.Seeds = 1
	o.Packages = []string{dirWith(t, map[string]string{"go.mod": "module raft\ngo 1.26\n", "raft_test.go": source})}
	results(t, o, VerdictOK)
}

// Compile errors must refer to the user's original source, even on lines that the build instruments.
func TestCompileErrorsReferToOriginalSource(t *testing.T) {
	const source = `package raft
import ("sync/atomic"; "testing")
func TestTypo(*testing.T) {
	atomic.LoadInt32(&curentTerm)
	atomic.LoadInt32()
}`
	o := options(t)
	dir := dirWith(t, map[string]string{"go.mod": "module course\n", "raft/raft_test.go": source})
	o.Packages = []string{filepath.Join(dir, "raft")}
	_, err := Test(t.Context(), o)
	assert.ErrorContains(t, err, "raft_test.go:4:20: undefined: curentTerm")
	assert.ErrorContains(t, err, "in call to atomic.LoadInt32")
}
