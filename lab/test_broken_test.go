package lab_test

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// TestItBreaks runs the test of the naive implementation in examples/naive. That test has a
// build tag, because it fails. It must fail with a report that names the smallest failing run,
// which can be replayed, and must leave its files behind.
func TestItBreaks(t *testing.T) {
	testflags.OnlySlow(t) // builds a program
	dir := t.TempDir()
	program := filepath.Join(dir, "naive.test")
	out, err := exec.Command("go", "test", "-c", "-tags", "broken", "-o", program, "quorumlab/examples/naive").CombinedOutput()
	require.NoError(t, err, "%s", out)

	out, err = exec.Command(program, "-test.run", "TestNaive/server/swarm", "-seeds", "5",
		"-test.artifacts", "-test.outputdir", dir).CombinedOutput()
	require.Error(t, err, "%s", out)
	for _, want := range []string{
		"--- FAIL: TestNaive/server/swarm/", "like this. In seed ", ", shrunk to ", "implement the Status and LogEntry methods",
	} {
		assert.Contains(t, string(out), want)
	}
	page := regexp.MustCompile(`\S+/smallest/swarm-server-\d+-report\.html`).FindString(string(out))
	require.NotEmpty(t, page, "%s", out)
	for _, name := range []string{"report.html", "replay.json", "events.txt", "history.jsonl", "schedule.json", "latency.svg", "trace.jsonl", "shiviz.log", "perfetto.json"} {
		assert.FileExists(t, strings.TrimSuffix(page, "report.html")+name)
	}
	replay := regexp.MustCompile(`(?m)^\s*To watch it: go test -tags broken quorumlab/examples/naive -run '\^TestNaive\$' -schedule '?(.*\.json)'? -artifacts$`).FindSubmatch(out)
	require.NotNil(t, replay, "%s", out)
	again, err := exec.Command(program, "-test.run", "TestNaive", "-schedule", string(replay[1])).CombinedOutput()
	require.Error(t, err)
	broken := regexp.MustCompile(`(?m)^\s*naive_test.go:\d+: ((?:Linearizability|Replicas Agree): .*)$`)
	require.NotNil(t, broken.FindSubmatch(out), "%s", out)
	assert.Equal(t, string(broken.FindSubmatch(out)[1]), string(broken.FindSubmatch(again)[1]))

	out, err = exec.Command(program, "-test.run", "TestNaive", "-seeds", "5").CombinedOutput()
	require.Error(t, err)
	assert.Equal(t, 1, strings.Count(string(out), "For a more detailed timeline"), "one failure is told:\n%s", out)
	assert.LessOrEqual(t, strings.Count(string(out), "\n"), 50, "%s", out)
}
