package internal_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// TestScenariosCanBeCopied copies each file of fault scenarios into a separate package in another module. Running
// them requires linking a binary for each file, so only the exhaustive tier does that.
func TestScenariosCanBeCopied(t *testing.T) {
	testflags.OnlySlow(t)
	clone, err := filepath.Abs("..")
	require.NoError(t, err)
	module := t.TempDir()
	copyFile := func(from, folder string) {
		content, err := os.ReadFile(from)
		require.NoError(t, err)
		require.NoError(t, os.MkdirAll(filepath.Join(module, folder), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(module, folder, filepath.Base(from)), content, 0o644))
	}
	runGo := func(arguments ...string) {
		testflags.NeverCache()
		command := exec.Command("go", arguments...)
		command.Dir = module
		output, err := command.CombinedOutput()
		require.NoError(t, err, "%s", output)
	}
	files, err := filepath.Glob(filepath.Join(clone, "scenarios", "*_test.go"))
	require.NoError(t, err)
	// Skip the files that draw the manual's figures or contain shared support code.
	isOurs := regexp.MustCompile(`^(gallery.*|plots|print|flags)$`)
	for _, file := range files {
		if name := strings.TrimSuffix(filepath.Base(file), "_test.go"); !isOurs.MatchString(name) {
			copyFile(file, name)
		}
	}
	copyFile(filepath.Join(clone, "go.mod"), "") // reusing our module versions avoids network access
	copyFile(filepath.Join(clone, "go.sum"), "")
	runGo("mod", "edit", "-module", "mine", "-require", "quorumlab@v0.0.0", "-replace", "quorumlab="+clone)
	runGo("list", "-export", "-test", "./...")
	runGo("test", "-vet=off", testflags.SlowAmount("./partitions", "./..."))
}
