package programs_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// Tests that are expected to fail are in the packages under testdata. Linking a package takes longer
// than most of its tests, so each package is linked only once.
var (
	binaries string   // directory for the linked test binaries
	linked   sync.Map // maps each package name to a function that links it
)

func TestMain(m *testing.M) {
	defer func() { os.RemoveAll(binaries) }()
	m.Run()
}

var makeBinariesFolder = sync.OnceValue(func() (err error) {
	binaries, err = os.MkdirTemp("", "programs-test-")
	return err
})

// testdata returns a command that runs the tests that match pattern in a package under testdata.
func testdata(t *testing.T, pkg, pattern string, flags ...string) *exec.Cmd {
	t.Helper()
	slow(t)
	testflags.NeverCache()
	require.NoError(t, makeBinariesFolder())
	binary := filepath.Join(binaries, pkg)
	link, _ := linked.LoadOrStore(pkg, sync.OnceValue(func() error {
		if out, err := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-w", "-o", binary, "./testdata/"+pkg).CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	}))
	require.NoError(t, link.(func() error)())
	c := exec.Command(binary, append([]string{"-test.run=^(" + pattern + ")$"}, flags...)...)
	c.Dir = filepath.Join("testdata", pkg)
	return c
}

// failing runs a test in testdata/broken that must fail, and returns its output. The failure is not
// shrunk unless the flags include -shrink.
func failing(t *testing.T, test string, flags ...string) string {
	t.Helper()
	out, err := testdata(t, "broken", test, append([]string{"-shrink=false"}, flags...)...).CombinedOutput()
	require.Error(t, err, "%s", out)
	return string(out)
}

// passing runs a test in testdata/broken that must pass, and returns its verbose output.
func passing(t *testing.T, test string, flags ...string) string {
	t.Helper()
	out, err := testdata(t, "broken", test, append([]string{"-test.v"}, flags...)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: "+test)
	return string(out)
}

// shrunk is like failing, but shrinks the failure and saves its replay file.
func shrunk(t *testing.T, test string, flags ...string) string {
	t.Helper()
	return failing(t, test, append([]string{"-shrink", "-test.artifacts", "-test.outputdir", t.TempDir()}, flags...)...)
}

// replayCommand matches the command that replays a report's shrunk run, and captures the file name.
var replayCommand = regexp.MustCompile(`go test quorumlab/programs/testdata/broken -run \S+ -schedule '?(.*\.json)'?`)

// smallestRun returns the replay file that a report names, as one line of JSON.
func smallestRun(t *testing.T, report string) string {
	t.Helper()
	command := replayCommand.FindStringSubmatch(report)
	require.NotNil(t, command, report)
	text, err := os.ReadFile(command[1])
	require.NoError(t, err)
	var line bytes.Buffer
	require.NoError(t, json.Compact(&line, text))
	return line.String()
}
