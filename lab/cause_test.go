package lab

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/sim"
)

// delayedFailure is a server that reports a violation a fixed time after its trigger condition
// first holds, so the failure has a known cause.
type delayedFailure struct {
	node.Handler
	env       node.Env
	trigger   func(f *delayedFailure) bool
	after     time.Duration
	ticks     int
	primed    bool
	triggered bool
}

const tick = 100 * time.Millisecond

func (f *delayedFailure) Start()                        { f.env.SetTimer(0, tick) }
func (f *delayedFailure) Receive(node.ID, node.Message) {}
func (f *delayedFailure) Timeout(node.Timer) {
	f.ticks++
	if f.triggered {
		panic(&node.Violation{Invariant: "No Doom"})
	}
	f.env.SetTimer(0, tick)
	if f.trigger(f) {
		f.triggered = true
		f.env.SetTimer(0, f.after)
	}
}

func TestFindCauseLocatesKnownCauses(t *testing.T) {
	testflags.OnlySlow(t)
	crash := func(at time.Duration) sim.Fault {
		return sim.Crash{Span: sim.Between(at, at+50*time.Millisecond), Target: "S1"}
	}
	unlucky := func(f *delayedFailure) bool { return f.ticks == 20 && f.env.Rand().IntN(10) == 0 }
	restarted := func(f *delayedFailure) bool { return f.env.Now() > time.Duration(f.ticks+1)*tick }
	for _, c := range []struct {
		name    string
		after   time.Duration
		trigger func(f *delayedFailure) bool
		faults  sim.Schedule
		finding CauseFinding
		at      time.Duration
		what    string
	}{
		{"a fault", time.Second, restarted, sim.Schedule{crash(2510 * time.Millisecond)}, CauseFound, 2510 * time.Millisecond, "crash of S1"},
		{"chance", time.Second, unlucky, nil, CauseFound, 2 * time.Second, "a timer expires on S1"},
		{"the failure itself", 0, unlucky, nil, HardlyAgain, 2 * time.Second, "a timer expires on S1"},
		{"nothing", time.Second, func(f *delayedFailure) bool { return f.ticks == 20 }, nil, FailsAnyway, 0, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := singleServerScenario(c.faults)
			cause := causeOf(t, s, func(env node.Env) node.Handler { return &delayedFailure{env: env, trigger: c.trigger, after: c.after} })
			assert.Nil(t, cause.Also)
			assert.Equal(t, c.finding, cause.Finding)
			assert.Equal(t, c.at, cause.At)
			if c.what != "" {
				require.NotEmpty(t, cause.What)
				assert.Contains(t, cause.What[0], c.what)
				assert.Less(t, cause.Before.High, 0.4)
				assert.Greater(t, cause.After.Low, 0.9)
			}
		})
	}
}

// singleServerScenario returns a scenario with one server and the given faults.
func singleServerScenario(faults sim.Schedule) Scenario {
	return Scenario{
		Name: "fragile", Servers: 1, World: localNetwork(), Duration: 5 * time.Second, Workload: KeyValueWorkload(1, false), SafetyOnly: true,
		Faults: func(*rand.Rand, int) sim.Schedule { return faults },
	}
}

// causeOf finds the first seed for which the server fails, and returns the cause of that failure.
func causeOf(t *testing.T, s Scenario, server node.Factory) *Cause {
	p, seed := implementation(server, nil), uint64(1)
	for ; Run(s, p, seed).Violation == ""; seed++ {
		require.Less(t, seed, uint64(100))
	}
	cause, err := FindCause(t.Context(), Run(s, p, seed).Freeze(), s, p, 1000)
	require.NoError(t, err)
	return cause
}

// If a failure depends on two random events, FindCause must report both.
func TestFindCauseReportsTwoCauses(t *testing.T) {
	testflags.OnlySlow(t)
	cause := causeOf(t, singleServerScenario(nil), func(env node.Env) node.Handler {
		return &delayedFailure{env: env, after: time.Second, trigger: func(f *delayedFailure) bool {
			if f.ticks == 10 {
				f.primed = env.Rand().IntN(10) == 0
			}
			return f.ticks == 20 && f.primed && env.Rand().IntN(2) == 0
		}}
	})
	require.Equal(t, CauseFound, cause.Finding)
	require.NotNil(t, cause.Also)
	assert.ElementsMatch(t, []time.Duration{time.Second, 2 * time.Second}, []time.Duration{cause.At, cause.Also.At})
	assert.Regexp(t, `^at [12]s: a timer expires on S1\. The failure rate also jumps from \d+ % to \d+ % at [12]s: a timer expires on S1$`, cause.When())
}
