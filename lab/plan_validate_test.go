package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// withLimits returns a small scenario that is subject to resource limits, because its faults are
// added in the same way as those from a link.
func withLimits(t *testing.T, faults ...string) Scenario {
	t.Helper()
	s, err := lightlyLoaded().WithMoreFaults(1, parsed(t, faults...))
	require.NoError(t, err)
	return s
}

func assertTooLarge(t *testing.T, r *Result, reason string) {
	t.Helper()
	require.ErrorIs(t, r.Err, errTooLarge, r.Violation)
	assert.Equal(t, linearizability.VerdictUnknown, r.Verdict)
	assert.Contains(t, r.Summary().Error, reason)
}

func TestTooManyEvents(t *testing.T) {
	for _, s := range []Scenario{withLimits(t), lightlyLoaded()} {
		e := setUp(s, Raft, 1)
		e.eventLimit = 100
		if r := e.judge(e.run()).Result; s.limited {
			assertTooLarge(t, r, "exceeded 100 events")
		} else {
			assert.Equal(t, linearizability.VerdictOK, r.Verdict, "resource limits must not apply to scenarios written in Go")
		}
	}
}

func TestTooManyBoots(t *testing.T) {
	testflags.OnlySlow(t)
	var crashes []string
	for i := range maxBoots/3 + 1 {
		crashes = append(crashes, fmt.Sprintf("crash,start=%dus,end=%dus,target=all", 2*i+1, 2*i+2))
	}
	_, p := misbehavingScenario(t, func(*unruly, node.ID, rsm.Request) {})
	assertTooLarge(t, Run(withLimits(t, crashes...), p, 1), "machines booted more than 20000 times")
}

func TestTooManyPendingMessages(t *testing.T) {
	testflags.OnlySlow(t)
	var echoes []string
	for i := range 100 {
		echoes = append(echoes, fmt.Sprintf("echo,start=%dus,probability=1,delay=1h", i+1))
	}
	s := withLimits(t, echoes...)
	s.Clients = []Load{{Sessions: 64}}
	assertTooLarge(t, Run(s, Raft, 1), "more than 2000000 messages are in flight")
}

func TestDuplicatedMessagesAreNotReportedAsRunawayLoop(t *testing.T) {
	s := withLimits(t)
	for copies, want := range []bool{false, false, true} {
		var echoes sim.Schedule
		for i := range copies {
			echoes = append(echoes, sim.Echo{Span: sim.Between(0, time.Duration(i+1)*time.Second), Probability: 0.9})
		}
		s.Clients = nil
		e := setUp(s.WithFaults(echoes), Raft, 1)
		require.NoError(t, e.pass(900*time.Millisecond))
		e.calls.total = maxCalls
		endless := &node.Violation{Invariant: endless}
		assert.Equal(t, want, e.blameLoad(endless) != error(endless), "%d echoes", copies)
	}
}

// A sweep validates only its first seeds in advance, so each run must validate its own schedule too.
func TestSweepRunRejectsMissingServerInScheduleFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "faults.json")
	require.NoError(t, os.WriteFile(path, []byte(`{"version":1,"faults":[{"kind":"transfer","at":"1s","target":"S4"}]}`), 0o644))
	s, err := Scenario{Vary: func(uint64) Scenario { return lightlyLoaded() }}.WithScheduleFile(path)
	require.NoError(t, err)
	assert.Contains(t, runInBatch(s, Raft, 1).Summary().Error, "there is no S4")
}

func TestEveryEntryPointRejectsMissingServer(t *testing.T) {
	ignore := func(*sim.World) {}
	entryPoints := map[string]func(Scenario) error{
		"Run":     func(s Scenario) error { return Run(s, Raft, 1).Err },
		"Observe": func(s Scenario) error { return Observe(s, Raft, 1, ignore).Err },
		"Prove":   func(s Scenario) error { return Prove(s, Raft, 1) },
		"Measure": func(s Scenario) error {
			_, err := Measure(s, Raft, 1, ignore)
			return err
		},
		"Record": func(s Scenario) error {
			r, _ := Record(s, Raft, 1)
			return r.Err
		},
		"RunWithOverview": func(s Scenario) error {
			r, _ := RunWithOverview(s, Raft, 1)
			return r.Err
		},
		"sweep": func(s Scenario) error { return runInBatch(s, Raft, 1).Err },
	}
	span := sim.Between(time.Second, 2*time.Second)
	for _, f := range []sim.Fault{
		sim.Crash{Span: span, Target: "S4"},
		sim.Partition{Span: span, Side: sim.Leader, Other: "S2+S4"},
		sim.Filter{Span: span, To: "S4", Drop: 1},
	} {
		listed := Scenario{Schedule: sim.Schedule{f}}
		for source, s := range map[string]Scenario{
			"Schedule":   listed,
			"WithFaults": Scenario{}.WithFaults(listed.Schedule),
			"Set":        {Set: map[string]string{"faults": sim.FaultText(f)}},
			"Vary":       {Vary: func(uint64) Scenario { return listed }},
		} {
			for name, run := range entryPoints {
				assert.ErrorContains(t, run(s), "there is no S4", "%s, %s, %v", name, source, f)
			}
		}
	}
}

func TestSweepsAndReplaysRejectMissingServer(t *testing.T) {
	valid := Scenario{Clients: []Load{{Rate: 5}}}
	faults := sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: "S4"}}
	invalid := valid.WithFaults(faults)

	_, err := RunBatch(t.Context(), invalid, Raft, Batch{First: 1, Count: 1}, nil)
	assert.ErrorContains(t, err, "there is no S4")

	edited := Run(valid, Raft, 1).Freeze()
	edited.Schedule = faults
	assert.ErrorContains(t, edited.Run(valid, Raft).Err, "there is no S4")

	hunted := Hunt(t.Context(), invalid, []Protocol{Raft}, 1, Budget{Runs: 1}, func(Class) bool { return true })
	assert.ErrorContains(t, hunted.Err, "there is no S4")
	assert.Nil(t, hunted.Caught, "an invalid scenario is not a bug in the protocol")
}

func TestScheduledFaultMayTargetSpareServer(t *testing.T) {
	crash := sim.Crash{Span: sim.Between(2*time.Second, 3*time.Second), Target: "S4"}
	join := sim.Membership{Instant: sim.At(time.Second), Members: "S1+S2+S4"}
	for _, s := range []Scenario{{Spares: 1, Schedule: sim.Schedule{crash}}, {Schedule: sim.Schedule{join, crash}}} {
		for _, p := range []Protocol{Raft, Backup} {
			_, err := resolve(s, p, 1)
			assert.NoError(t, err, p.Name)
		}
	}
}

func TestErrorMessageForUndeclaredDeadLetterQueue(t *testing.T) {
	err := Queues{"orders": {DeadLetters: "dead"}}.validate()
	require.EqualError(t, err, `DeadLetters of queue "orders": queue "dead" is not declared; declare it`)
}
