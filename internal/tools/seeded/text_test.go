package seeded

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func printedText(t *testing.T, r *Report) string {
	t.Helper()
	var text strings.Builder
	require.NoError(t, r.Print(&text, strings.Clone))
	return text.String()
}

func TestReportShowsFirstRace(t *testing.T) {
	race := func(variable string) string {
		return raceWarning + "Read of " + variable + ":\n" + strings.Repeat("  f()\n      a.go:1\n", 30) +
			"\nPrevious write of " + variable + ":\n  g()\n      a.go:2\n\nGoroutine 7 created at:\n" + strings.Repeat("  h()\n      a.go:3\n", 30)
	}
	cause := &Cause{Seeds: []uint64{1}, Output: race("term") + race("vote")}
	report := &Report{Tests: []*Result{{Verdict: VerdictViolation, Causes: []*Cause{cause}}}}
	text := printedText(t, report)
	assert.Regexp(t, `(?s)Read of term:.*Previous write of term:.*a.go:2`, text)
	assert.NotContains(t, text, "vote")
	assert.Less(t, strings.Count(text, "\n"), 30)

	report.allOutput = true
	assert.Contains(t, printedText(t, report), "Previous write of vote")
}

// TestInterruptDuringShrinking checks that a failure is shown before shrinking starts, and that the
// report identifies which phase was interrupted.
func TestInterruptDuringShrinking(t *testing.T) {
	o := options(t, "flaky")
	o.Run, o.Seeds = "TwoLocks", 10
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var preview string
	o.Preview = func(text string) {
		preview = text
		interrupt()
	}
	report, err := Test(ctx, o)
	require.NoError(t, err)
	assert.Regexp(t, `^Seed \d+ of TestTwoLocks failed: flaky_test.go:35: the count is 1`, preview)
	assert.Nil(t, report.Tests[0].Causes[0].Shrunk)
	assert.Equal(t, 10, report.Tests[0].Seeds)
	assert.True(t, report.Interrupted, "a shard must resume to finish shrinking")
	assert.Contains(t, printedText(t, report), "Shrinking was interrupted")
	assert.NotContains(t, printedText(t, report), "not all seeds")

	assert.Contains(t, printedText(t, &Report{Interrupted: true}), "not all seeds have run")
}
