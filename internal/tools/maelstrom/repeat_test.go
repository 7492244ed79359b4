package maelstrom

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

var wrongEcho = setting("echo", "echo", `"wrong"`)

func TestNondeterministicSeedYieldsWorseVerdictAndWarning(t *testing.T) {
	runOf := func(b behaviour) *run {
		o := small("echo")
		o.Rate = 5
		r, _ := runFakesOnce(t, o, b)
		return r
	}
	for _, r := range []*run{worseOf(runOf(correct), runOf(wrongEcho)), worseOf(runOf(wrongEcho), runOf(correct))} {
		assert.Equal(t, "violation", r.verdict().String())
		assert.True(t, r.twice)
		assert.Contains(t, strings.Join(r.warnings(), ""), "Two runs of this seed produced different output")
	}
}

// Seed 1 passes, but its two runs differ. Seed 2 runs once and fails, and must not be reported as reproducible.
func TestNondeterminismWarningAppliesToAllSeeds(t *testing.T) {
	o := small("echo")
	o.Rate = 5
	inFirstSeed := make(map[time.Duration]bool)
	runFakesOnce(t, o, editing("echo", func(n *fakeNode, _ object) { inFirstSeed[n.now] = true }))

	o.Seeds = 2
	o.Shrink = time.Minute
	o.Command = func(...string) string { return "the command" }
	var sharedByRuns atomic.Int64
	r, text := runFakes(t, o, editing("echo", func(n *fakeNode, reply object) {
		reply["msg_id"] = sharedByRuns.Add(1)
		if !inFirstSeed[n.now] {
			reply["echo"] = "wrong"
		}
	}))
	assert.Contains(t, text, "seed 2: violation")
	assert.Contains(t, text, "Warning: Two runs of seed 1 produced different output, so seed 2 may not be reproducible")
	assert.NotContains(t, text, "To run it again")
	assert.Nil(t, r.Shrunk)
}
