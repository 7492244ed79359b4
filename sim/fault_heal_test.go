package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// TestHealIsPermanent checks that healed machines are immune to later faults, and that other
// machines are not.
func TestHealIsPermanent(t *testing.T) {
	heal := Heal{At(20 * ms), "S1+S2"}
	require.Equal(t, []string{"S3", "S1S2S3", "S1S2S3", "S1S2"}, serversUpAt(t, 3, Schedule{
		Crash{Between(10*ms, 0), "S1+S2"}, heal, Crash{Between(30*ms, 0), "S1"}, Wipe{Between(31*ms, 0), "S2"},
		Crash{Between(40*ms, 0), "S3"}, Crash{Between(45*ms, 0), All},
	}, nil, 15, 25, 35, 50))
	cut := Partition{Span: Between(10*ms, 0), Side: "S1"}
	later := Partition{Span: Between(30*ms, 0), Side: "S2"}
	require.Len(t, reach(t, 3, 0, 15*ms, cut, heal, later), 2)
	require.Len(t, reach(t, 3, 0, 25*ms, cut, heal, later), 4, "S2 must be connected to S1 and S3 in both directions")
	require.Len(t, reach(t, 3, 0, 35*ms, cut, heal, later), 2, "only the links between the healed S1 and S2 must work")
}

// TestRecoveryEndsEarlierFaults checks the condition of machines and links before and after a recovery.
func TestRecoveryEndsEarlierFaults(t *testing.T) {
	w := New(Config{Seed: 1})
	s1, s2 := w.AddServer(idle), w.AddServer(idle)
	w.Inject(Schedule{
		Crash{Span: Between(ms, 0), Target: "S1+S2"},
		FullDisk{Span: Between(ms, 0), Target: "S1"},
		Partition{Span: Between(ms, 0), Side: "S1", Other: "S2"},
		Recovery{Instant: At(2 * ms), Target: "S1", Of: PartPower},
		Recovery{Instant: At(3 * ms), Target: "S1", Of: PartDisk},
		Recovery{Instant: At(3 * ms), Target: "S1", Of: PartLinks, To: "S2"},
		Crash{Span: Between(4*ms, 0), Target: "S1"},
	})
	up := func(id node.ID) bool { return w.Handler(id) != nil }
	cut := func(from, to node.ID) bool { return w.link(w.machine(from), w.machine(to)).cut }
	full := func() bool { return w.machine(s1).condition.disk.full }

	require.NoError(t, w.Run(1500*us))
	assert.False(t, up(s1) || up(s2))
	assert.True(t, full() && cut(s1, s2) && cut(s2, s1))
	require.NoError(t, w.Run(2500*us))
	assert.True(t, up(s1) && !up(s2) && full())
	require.NoError(t, w.Run(3500*us))
	assert.True(t, !full() && !cut(s1, s2) && cut(s2, s1))
	require.NoError(t, w.Run(4500*us))
	assert.False(t, up(s1), "later faults must still affect a recovered machine")
}

type namedTimers struct{ node.Handler }

func (namedTimers) TimerName(t node.Timer) string { return [...]string{"first", "second"}[t] }
