package planted_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/scenarios/planted"
)

var measureDefault = flag.Bool("default", false, "check which bugs a default lab.Test finds, by building a program for each bug")

// invisible matches the Clients header of a bug that clients cannot observe.
var invisible = regexp.MustCompile(`^(notice nothing|nothing|are served)\b`)

// failedSubtest matches the line that go test prints for a failed seed or exploration.
var failedSubtest = regexp.MustCompile(`--- FAIL: TestOutside/\w+/(\w+/\d+|explore)`)

// missedByDefault lists the bugs that affect clients, but that a default lab.Test finds only with the
// protocols' invariants or the narrow profile.
var missedByDefault = []string{
	"chunk-ends-every-term",
	"configuration-kept-after-truncation",
	"refused-trial-promises",
	"reports-of-an-earlier-configuration",
	"sync-outlives-truncation",
	"unreadable-copy-skipped",
	"votes-outlive-their-configuration",
}

// visibleBugs returns the Raft and Paxos bugs that affect clients.
func visibleBugs(t *testing.T) []planted.Bug {
	bugs, err := planted.All()
	require.NoError(t, err)
	return slices.DeleteFunc(bugs, func(b planted.Bug) bool {
		return b.Scenario != "swarm" || invisible.MatchString(b.Clients)
	})
}

// TestDefaultFinds checks that a default lab.Test without invariants misses exactly the listed bugs.
func TestDefaultFinds(t *testing.T) {
	if !*measureDefault {
		t.Skip("requires -default; run bash .ci/run default-finds")
	}
	require.Empty(t, runDefault(t, "", ""), "the test must pass without a planted bug")
	for _, b := range visibleBugs(t) {
		t.Run(b.Name, func(t *testing.T) {
			by := runDefault(t, writeOverlay(t, b), b.Protocols[0])
			if slices.Contains(missedByDefault, b.Name) {
				require.Empty(t, by, "the bug is now found, so remove it from missedByDefault and the manual")
				t.Log("missed")
				return
			}
			require.NotEmpty(t, by, "the default test no longer finds the bug")
			t.Log("found by", by)
		})
	}
}

func TestMissedBugsAreDocumented(t *testing.T) {
	manual, err := os.ReadFile(filepath.Join(root, "docs", "trust", "bugs.md"))
	require.NoError(t, err)
	bugs := visibleBugs(t)
	var documented []string
	for _, b := range bugs {
		if strings.Contains(string(manual), "| `"+b.Name+"` |") {
			documented = append(documented, b.Name)
		}
	}
	assert.ElementsMatch(t, missedByDefault, documented)

	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	require.NoError(t, err)
	assert.Contains(t, string(readme), fmt.Sprintf("%d of the %d", len(bugs)-len(missedByDefault), len(bugs)))
}

// runDefault builds the default test with an overlay, and runs it on the given protocol, or on all if
// protocol is empty. It returns the name of a failed subtest, or an empty string.
func runDefault(t *testing.T, overlay, protocol string) string {
	dir := t.TempDir()
	program := filepath.Join(dir, "outside")
	testflags.NeverCache()
	out, err := exec.Command("go", "test", "-c", "-vet=off", "-overlay="+overlay, "-o", program, "./testdata/outside").CombinedOutput()
	require.NoError(t, err, "%s", out)
	test := exec.Command(program, "-test.run=/"+protocol, "-shrink=false")
	test.Env = append(os.Environ(), "XDG_CACHE_HOME="+dir) // keeps the record of failures out of the user's cache
	out, err = test.CombinedOutput()
	if failed := failedSubtest.FindSubmatch(out); failed != nil {
		return string(failed[1])
	}
	require.NoError(t, err, "%s", out)
	return ""
}
