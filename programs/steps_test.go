package programs_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestFailedSteps checks the verdicts and reports of tests that use Cluster.Step.
func TestFailedSteps(t *testing.T) {
	artifacts := t.TempDir()
	reports := reportsOf(failing(t, "TestSteps.*", "-test.artifacts", "-test.outputdir", artifacts), "TestSteps")
	for _, name := range []string{"EarlyKill", "LateKill"} {
		assert.Contains(t, reports[name], "Liveness: the service never recovered")
		assert.Regexp(t, `Last error: .*connection refused`, reports[name])
		assert.Contains(t, reports[name], "Last fault: ")
		assert.Contains(t, reports[name], "only slow to recover, increase Settle")
		assert.Contains(t, reports[name], "S1 logs: found a lock")
	}
	assert.Regexp(t, `Servers Stay Up: S1 is still exiting .*the directory is locked`, reports["Exits"])
	assert.Regexp(t, `no verdict: no step succeeded.*\n\s*Last error: .*connection refused`, reports["SlowStart"])
	assert.Regexp(t, `S1 prints "\d+" .*\n.*\n\s*called from net/http\..*\n\s*called from .*broken.TestStepsDiffer.func1 \(steps_test.go:\d+\)`, reports["Differ"])
	assert.NotContains(t, reports["Differ"], "node.Env")

	logs, err := filepath.Glob(filepath.Join(artifacts, "_artifacts", "TestStepsSlowStart*", "latest", "*S1.log"))
	require.NoError(t, err)
	assert.Len(t, logs, 1, "a run without a verdict must write its logs")

	passing(t, "TestRecoversSlowly")
	passing(t, "TestRunsOutOfWork")
}

// A program that shuts down must be deterministic. Each repetition compares two runs, and also
// checks that the -count flag works.
func TestShutdownIsDeterministic(t *testing.T) { passing(t, "TestShutdown", "-test.count=3") }
