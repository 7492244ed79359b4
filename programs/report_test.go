package programs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// reportsOf returns the output of each failed test, keyed by the part of its name after prefix.
func reportsOf(out, prefix string) map[string]string {
	reports := make(map[string]string)
	for _, report := range strings.Split("\n"+out, "\n--- FAIL: "+prefix)[1:] {
		name, _, _ := strings.Cut(report, " ")
		reports[name] = report
	}
	return reports
}

// verdictLines matches the first two lines of a report's verdict.
var verdictLines = regexp.MustCompile(`_test.go:\d+: .*\n.*`)

// For each common user error, the first lines of the report must state the cause.
func TestReportBeginsWithCause(t *testing.T) {
	reports := reportsOf(failing(t, "TestMistake.*"), "TestMistake")
	for name, wanted := range map[string]string{
		"Writes":           `No write succeeded, even without faults.*\n.*400 Bad Request: wrong content type \[2J`,
		"LateWrites":       `No write succeeded`,
		"Port":             `No operation succeeded.*\n.*10.0.0.1:80: .*connection refused`,
		"Request":          `No operation succeeded.*\n.*invalid Write "/kv"; want a method`,
		"Field":            `No read succeeded.*\n.*has no field value; fix Field`,
		"Step":             `No step succeeded.*\n.*Last error: no such queue`,
		"Slow":             `No operation succeeded.*\n.*Its response arrived after 2.5\d*s. .* increase Timeout`,
		"AfterCrash":       `received no response within 2s.*\n.*Its last attempt failed after .*: the lock file exists`,
		"Followers":        `Linearizability`,
		"FatalInCheck":     `Test: mistakes_test.go:\d+: the balance is wrong \(at [\d.]+s\)`,
		"ErrorInCheck":     `Test: mistakes_test.go:\d+: the balance is wrong\.\n\s+by 3`,
		"ErrorInParent":    `Test: mistakes_test.go:\d+: the balance is wrong`,
		"FatalInInvariant": `Test: mistakes_test.go:\d+: the balance is wrong`,
	} {
		assert.Regexp(t, wanted, verdictLines.FindString(reports[name]), "%s: %s", name, reports[name])
	}

	report := reports["AfterCrash"]
	assert.Contains(t, report, "crash of db after")
	assert.Contains(t, report, "db: runs")
	assert.Regexp(t, `C\d logs: .*500`, report)
	assert.Contains(t, report, "last line: my own name is S1")
	assert.NotRegexp(t, `\bS1\b`, strings.NewReplacer("my own name is S1", "", "db (S1)", "").Replace(report))
	assert.NotRegexp(t, `\b(Ack|Accept|Probe|TCP timer)\b`, report)
}

func TestSlowProgramPassesWithLongerTimeout(t *testing.T) { passing(t, "TestSlowWithTimeout") }

// TestDocumentedOutput compares the example in docs/tools/programs.md with its source, and the
// documented output with the report for the shrunk run. That run is saved in a file, because
// shrinking produces different runs on faster machines.
func TestDocumentedOutput(t *testing.T) {
	page, err := os.ReadFile("../docs/tools/programs.md")
	require.NoError(t, err)
	source, err := os.ReadFile("testdata/broken/store_test.go")
	require.NoError(t, err)
	require.Contains(t, string(page), strings.TrimPrefix(string(source), "package broken"))

	run, err := filepath.Abs("testdata/broken/store.json")
	require.NoError(t, err)
	out := failing(t, "TestStore", "-schedule", run)
	_, shown, _ := strings.Cut(string(page), "```text\n")
	shown, _, _ = strings.Cut(shown, "```")
	require.Contains(t, shown, "Linearizability: ")
	for line := range strings.Lines(shown) {
		if line = strings.TrimSpace(line); line != "…" {
			assert.Contains(t, strings.Join(strings.Fields(out), " "), strings.Join(strings.Fields(line), " "))
		}
	}
}
