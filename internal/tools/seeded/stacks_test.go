package seeded

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestStuckGoroutines(t *testing.T) {
	o := options(t, "reports")
	o.Run = "TestStuck|TestLeakInDeadlock"
	o.Seeds = 2
	o.Shrink = 0
	all := results(t, o, VerdictViolation)
	assert.Equal(t, VerdictOK, all["TestLeakInDeadlock"].Verdict)
	for _, end := range []string{"Fails", "Panics", "Exits", "Unlocks"} {
		stuck := all["TestStuckThen"+end].Causes[0].Goroutines
		require.Len(t, stuck, 3, end) // the last goroutine was started by init
		for _, g := range stuck[:2] {
			assert.Contains(t, g.Calls[0], "stuck_test.go:17 in ", end)
			assert.InDelta(t, 2.95, g.Waited.Seconds(), 0.05, end)
		}
	}
}

func TestGoroutineLeakDetection(t *testing.T) {
	o := options(t, "reports")
	o.Run = "TestLeak"
	o.Seed = 2
	o.Seeds = 2
	o.Shrink = 0
	o.Leaks = true
	all := results(t, o, VerdictViolation)
	for name, location := range map[string]string{"TestLeakInDeadlock": "stuck_test.go:17", "TestLeakLater": "stuck_test.go:61"} {
		require.Equal(t, 2, all[name].Failed, name)
		assert.Contains(t, all[name].Causes[0].Cause, location+": leak")
	}
	assert.Equal(t, VerdictOK, all["TestLeakNoneWhileWorking"].Verdict)
	assert.Equal(t, VerdictOK, all["TestLeakNoneWithTimers"].Verdict)
	assert.Equal(t, VerdictOK, all["TestLeakNoneWithDistantTimers"].Verdict)
	assert.Equal(t, VerdictUnknown, all["TestLeakUnknownAfterWatchdog"].Verdict)
}
