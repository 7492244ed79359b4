package seeded

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// The verdicts for ordinary Go tests must be consistent with those of go test.
func TestVerdictsMatchGoTest(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("some of these tests need Linux")
	}
	o := options(t, "ordinary")
	testflags.NeverCache()
	c := exec.Command("go", "test", "-vet=off", "-v", "-count=10")
	c.Dir = o.Packages[0]
	printed, _ := c.CombinedOutput() // some of the tests fail on purpose
	count := func(verdict, test string) int { return strings.Count(string(printed), "--- "+verdict+": "+test+" (") }

	o.Shrink = 0
	o.Seeds = 8
	o.Skip = "TestWrong|TestRefused"
	o.Leaks = true
	for name := range results(t, o, VerdictOK) {
		require.Equal(t, 10, count("PASS", name), "%s with go test:\n%s", name, printed)
	}

	o.Skip = ""
	o.Run = "TestRefused"
	for name, r := range results(t, o, VerdictUnknown) {
		assert.Equal(t, 10, count("PASS", name), name)
		require.Len(t, r.Causes, 1, name)
		assert.Contains(t, r.Causes[0].Cause, "cannot be simulated", name)
	}

	o.Seeds = Defaults().Seeds
	o.Run = "TestWrong"
	o.Leaks = false
	for name, r := range results(t, o, VerdictViolation) {
		// How often go test detects a bug depends on the machine, so the count is only logged.
		t.Logf("%s fails %d of %d seeds, and %d of 10 runs of go test", name, r.Failed, r.Seeds, count("FAIL", name))
		assert.Positive(t, r.Failed, name)
		assert.Zero(t, r.Unknown, name)
		assert.Empty(t, r.Problem, name)
	}
}
