package lab_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/sim"
)

func TestViolationNamesCorruptMajority(t *testing.T) {
	violation := func(corrupt sim.Target) string {
		rot := sim.BitRot{Instant: sim.At(2 * second), Target: corrupt, Settled: true}
		s := expecting(lab.LeaderStays(seconds(4, 5)), rot, sim.Crash{Span: seconds(3, 4), Target: sim.All})
		r := lab.Run(s, lab.Raft, 1)
		require.NotEmpty(t, r.Violation)
		return r.Violation
	}
	s := expecting(lab.AnswersWithin(seconds(5, 6), 200*milli),
		sim.BitRot{Instant: sim.At(2 * second), Target: sim.All, Settled: true}, sim.Crash{Span: seconds(3, 4), Target: sim.All})
	assert.Contains(t, lab.Run(s, lab.Raft, 1).Violation, "The corruption of S1+S2+S3 is outside the protocol's fault model")
	assert.NotContains(t, violation("S1"), "fault model")
}

func TestViolationNamesClockFaultUnderLeases(t *testing.T) {
	violation := func(reads string, jumpAt float64) string {
		jump := sim.ClockJump{Instant: sim.Instant{At: seconds(jumpAt, 0).Start}, Target: sim.Leader, By: sim.Duration(-10 * second)}
		s := expecting(lab.LeaderStays(seconds(1, 3)), jump, sim.Crash{Span: seconds(2, 3), Target: sim.All})
		s.Set = map[string]string{"reads": reads}
		r := lab.Run(s, lab.Raft, 1)
		require.NotEmpty(t, r.Violation)
		return r.Violation
	}
	assert.Contains(t, violation("lease", 1.5), "lease reads assume that clocks never jump")
	assert.NotContains(t, violation("lease", 4), "fault model")
	assert.NotContains(t, violation("log", 1.5), "fault model")
}
