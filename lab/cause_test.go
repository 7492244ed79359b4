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

// fragile is a server that fails some time after its doom, which has a known cause.
type fragile struct {
	node.Handler
	env    node.Env
	doomed func(f *fragile) bool
	after  time.Duration
	ticks  int
	hurt   bool
	over   bool
}

const tick = 100 * time.Millisecond

func (f *fragile) Start()                        { f.env.SetTimer(0, tick) }
func (f *fragile) Receive(node.ID, node.Message) {}
func (f *fragile) Timeout(node.Timer) {
	f.ticks++
	if f.over {
		panic(&node.Violation{Invariant: "No Doom"})
	}
	f.env.SetTimer(0, tick)
	if f.doomed(f) {
		f.over = true
		f.env.SetTimer(0, f.after)
	}
}

// TestFindCause finds causes that are known.
func TestFindCause(t *testing.T) {
	testflags.OnlySlow(t)
	crash := func(at time.Duration) sim.Fault {
		return sim.Crash{Span: sim.Between(at, at+50*time.Millisecond), Target: "S1"}
	}
	unlucky := func(f *fragile) bool { return f.ticks == 20 && f.env.Rand().IntN(10) == 0 }
	restarted := func(f *fragile) bool { return f.env.Now() > time.Duration(f.ticks+1)*tick }
	for _, c := range []struct {
		name    string
		after   time.Duration
		doomed  func(f *fragile) bool
		faults  sim.Schedule
		finding CauseFinding
		at      time.Duration
		what    string
	}{
		{"a fault", time.Second, restarted, sim.Schedule{crash(2510 * time.Millisecond)}, CauseFound, 2510 * time.Millisecond, "crash of S1"},
		{"chance", time.Second, unlucky, nil, CauseFound, 2 * time.Second, "a timer expires on S1"},
		{"the failure itself", 0, unlucky, nil, HardlyAgain, 2 * time.Second, "a timer expires on S1"},
		{"nothing", time.Second, func(f *fragile) bool { return f.ticks == 20 }, nil, FailsAnyway, 0, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := quietRun(c.faults)
			cause := causeOf(t, s, func(env node.Env) node.Handler { return &fragile{env: env, doomed: c.doomed, after: c.after} })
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

// quietRun is a run of one server with the given faults.
func quietRun(faults sim.Schedule) Scenario {
	return Scenario{
		Name: "fragile", Servers: 1, World: localNetwork(), Duration: 5 * time.Second, Workload: KeyValueWorkload(1, false), SafetyOnly: true,
		Faults: func(*rand.Rand, int) sim.Schedule { return faults },
	}
}

// causeOf finds the cause of the first failure of a server.
func causeOf(t *testing.T, s Scenario, server node.Factory) *Cause {
	p, seed := implementation(server, nil), uint64(1)
	for ; Run(s, p, seed).Violation == ""; seed++ {
		require.Less(t, seed, uint64(100))
	}
	cause, err := FindCause(t.Context(), Run(s, p, seed).Freeze(), s, p, 1000)
	require.NoError(t, err)
	return cause
}

// A failure may need two unlucky moments.
func TestFindCauseNamesTwoJumps(t *testing.T) {
	testflags.OnlySlow(t)
	cause := causeOf(t, quietRun(nil), func(env node.Env) node.Handler {
		return &fragile{env: env, after: time.Second, doomed: func(f *fragile) bool {
			if f.ticks == 10 {
				f.hurt = env.Rand().IntN(10) == 0
			}
			return f.ticks == 20 && f.hurt && env.Rand().IntN(2) == 0
		}}
	})
	require.Equal(t, CauseFound, cause.Finding)
	require.NotNil(t, cause.Also)
	assert.ElementsMatch(t, []time.Duration{time.Second, 2 * time.Second}, []time.Duration{cause.At, cause.Also.At})
	assert.Regexp(t, `^at [12]s: a timer expires on S1\. The failure rate also jumps from \d+ % to \d+ % at [12]s: a timer expires on S1$`, cause.When())
}
