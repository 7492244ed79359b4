package main

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/scenarios/explore"
)

// If the output is not a terminal, it contains no colours, and short jobs print no progress.
func TestRedirectedOutputHasNoColoursOrProgress(t *testing.T) {
	file, err := os.Create(t.TempDir() + "/log")
	require.NoError(t, err)
	defer file.Close()
	showProgress(file, "work")(1, 2)
	newSweepProgress(10).show(file)(&lab.Sweep{Seeds: 3})
	shrinkProgress(file, lab.DefaultBudget)(lab.Shrinking{Stage: "faults"})
	showActivity(file, "running")()
	searchProgress(newStatus(file), "synod", explore.Bounds{})(explore.Progress{})
	assert.Equal(t, "violation", paint(file, "violation"))
	size, err := file.Stat()
	require.NoError(t, err)
	assert.Zero(t, size.Size())
	assert.Equal(t, "\x1b[32mok\x1b[0m", colourVerdict("ok"))
	assert.Equal(t, "\x1b[1;31mviolation\x1b[0m", colourVerdict("violation"))
	assert.Equal(t, "\x1b[1;33munknown\x1b[0m", colourVerdict("unknown"))
}

// On a terminal, the status line never fills the last column. A log file receives plain lines
// instead.
func TestStatusLineOnTerminalAndInLogFile(t *testing.T) {
	var b bytes.Buffer
	terminal := &status{w: &b, columns: 10}
	terminal.show("%s", "zwölf Läufe, 3 s")
	terminal.clear()
	terminal.clear()
	assert.Equal(t, clearLine+"zwölf Läu"+clearLine, b.String())

	b.Reset()
	log := newStatus(&b)
	assert.False(t, log.due(), "no update may be due immediately after the start")
	log.shown = log.shown.Add(-logEvery)
	assert.True(t, log.due())
	log.show("%d of %d", 3, 5)
	log.clear()
	assert.Equal(t, "3 of 5\n", b.String())
	assert.False(t, log.due())
}

func TestFitTerminal(t *testing.T) {
	assert.Equal(t, []string{"The leader crashes,", "twice"}, fitTerminal("The leader crashes, twice", 20))
	assert.Equal(t, []string{"The leader crashes, twice"}, fitTerminal("The leader crashes, twice", 0), "not a terminal")
}

// The progress line omits coverage points if the protocol reports none.
func TestSweepProgress(t *testing.T) {
	p := newSweepProgress(10)
	p.before = 3
	assert.Equal(t, "3 of 10 seeds: 1 violation, 0 unknown", p.line(&lab.Sweep{Seeds: 3, Violations: 1}))
	marks := map[string]int{"split vote": 3, "split vote during crash": 2, "split vote during pause": 1}
	assert.Equal(t, "3 of 10 seeds: 0 violations, 0 unknown; 1 coverage point reached, 2 during faults", p.line(&lab.Sweep{Seeds: 3, Marks: marks}))
}

func TestDescribeSpeed(t *testing.T) {
	for _, c := range []struct {
		done, left int
		took       time.Duration
		want       string
	}{
		{0, 10, time.Second, ""},
		{10, 0, 0, ""},
		{10, 90, time.Second, ", 10 per second, 9s left"},
		{3, 3, 30 * time.Second, ", 10.0 s each, 30s left"},
		{1000, 60_000, time.Second, ", 1000 per second, 1m0s left"},
	} {
		assert.Equal(t, c.want, describeSpeed(c.done, c.left, c.took))
	}
}
