package planted_test

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/patched"
	"quorumlab/scenarios/planted"
)

var plantInServer = flag.Bool("server", false, "plant the bugs in the server directory, which takes minutes")

// serverTests is the package that runs the complete queue server on simulated machines.
var serverTests = filepath.Join(root, "internal", "suites", "servertest")

// triedFirst matches the patch header that names the runs that usually find the bug.
var triedFirst = regexp.MustCompile(`(?m)^Try first: (\S+)$`)

// foundBy matches the patch header that names the package and test that find the bug. A patch uses it if
// the simulator cannot expose the bug, because simulated machines do not model CPU time or memory use.
var foundBy = regexp.MustCompile(`(?m)^Found by: (\S+) (\S+)$`)

// requireFailure requires the named test to fail when the bug is planted.
func requireFailure(t *testing.T, b planted.Bug, folder, name string) {
	testflags.NeverCache()
	test := exec.Command("go", "test", "-vet=off", "-overlay", writeOverlay(t, b), "-run", name, folder)
	test.Dir = root
	test.Env = append(os.Environ(), "QUORUMLAB_SLOW=all")
	out, _ := test.CombinedOutput()
	require.Contains(t, string(out), "--- FAIL: "+name)
}

// selection contains values for QUORUMLAB_SLOW and the -run flag.
type selection struct{ slow, run string }

// TestServerBugs checks that the default seeds in package servertest find each bug, in either the slow or
// the exhaustive tier. It pins no seeds, because any change to the server changes their runs.
func TestServerBugs(t *testing.T) {
	if !*plantInServer {
		t.Skip("only with -server")
	}
	bugs, err := planted.ReadDir("server")
	require.NoError(t, err)
	// This binary only checks the runs. It builds a second binary, with the bug, to run on the simulated machines.
	program := filepath.Join(t.TempDir(), "servertest")
	testflags.NeverCache()
	out, err := exec.Command("go", "test", "-c", "-vet=off", "-o", program, serverTests).CombinedOutput()
	require.NoError(t, err, "%s", out)
	for _, b := range bugs {
		t.Run(b.Name, func(t *testing.T) {
			t.Parallel()
			if test := foundBy.FindStringSubmatch(b.Story); test != nil {
				requireFailure(t, b, test[1], test[2])
				return
			}
			first := triedFirst.FindStringSubmatch(b.Story)
			require.NotNil(t, first, "the patch needs a line such as Try first: crashes/raft")
			overlay := writeOverlay(t, b)
			files, err := os.MkdirTemp("", "quorumlab-") // not t.TempDir, which fails if a dying process still writes
			require.NoError(t, err)
			defer os.RemoveAll(files)
			likely := "/" + first[1]
			for _, tests := range []selection{{"1", likely}, {"all", "Exhaustive" + likely}, {"all", "Exhaustive"}} {
				if found := firstViolation(t, program, overlay, files, tests); found != "" {
					t.Logf("QUORUMLAB_SLOW=%s -run %s: %.300s", tests.slow, tests.run, found)
					return
				}
			}
			t.Error("the default seeds don't find the bug")
		})
	}
}

// writeOverlay returns a file for go build -overlay that plants a bug.
func writeOverlay(t *testing.T, b planted.Bug) string {
	changed, err := b.Apply(root)
	require.NoError(t, err)
	path, err := patched.Files(changed).WriteOverlay(root, t.TempDir())
	require.NoError(t, err)
	return path
}

// headline matches the first line of a failure report, which states the violation.
var headline = regexp.MustCompile(`_test\.go:\d+: (.*)\n(?:.*\n){0,13}?.*In seed \d+:`)

// firstViolation runs tests until one reports a client-visible violation.
func firstViolation(t *testing.T, program, overlay, files string, tests selection) string {
	goEnv := func(name string) string {
		testflags.NeverCache()
		out, err := exec.Command("go", "env", name).Output()
		require.NoError(t, err)
		return name + "=" + strings.TrimSpace(string(out))
	}
	test := exec.Command(program, "-test.failfast", "-shrink=false", "-test.parallel=1", "-test.run="+tests.run)
	test.Dir = serverTests
	test.Env = append(os.Environ(), "QUORUMLAB_SLOW="+tests.slow, goEnv("GOFLAGS")+" -overlay="+overlay, "TMPDIR="+files,
		"XDG_CACHE_HOME="+files, goEnv("GOCACHE")) // keeps the buggy binaries and their failures out of the user's cache
	out, err := test.CombinedOutput()
	if err == nil {
		return ""
	}
	found := headline.FindSubmatch(out)
	require.NotNil(t, found, "%s", out)
	require.NotRegexp(t, `Something Is Checked|^Liveness`, string(found[1]), "the bug must cause a specific violation, not a total outage")
	return string(found[1])
}
