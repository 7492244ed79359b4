package lab

import (
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/guard"
	"quorumlab/node"
	"quorumlab/rsm"
)

// unruly is a server that misbehaves when it receives a request.
type unruly struct {
	env      node.Env
	misdeed  func(u *unruly, from node.ID, r rsm.Request)
	executor *rsm.Executor
	kept     *noise
}

// noise is a meaningless message between servers.
type noise struct{ count int }

func (u *unruly) Start()                  { u.executor = rsm.NewExecutor(u.env, rsm.NewKeyValue()) }
func (u *unruly) Timeout(node.Timer)      {}
func (u *unruly) Synced(node.Sync, error) {}
func (u *unruly) Receive(from node.ID, m node.Message) {
	r, asked := m.(rsm.Request)
	switch {
	case !asked:
	case u.env.ID() != 1:
		u.executor.Redirect(from, r, 1)
	default:
		u.misdeed(u, from, r)
		if u.executor.Admit(from, r) {
			u.executor.Apply(r)
		}
	}
}

// hangTimeout is the time after which tests assume that a handler call will never return. It
// must exceed the duration of any normal call, even on a busy host.
const hangTimeout = time.Second

// misbehavingScenario returns the scenario that [Test] runs for a misbehaving server.
func misbehavingScenario(t *testing.T, misdeed func(u *unruly, from node.ID, r rsm.Request)) (Scenario, Protocol) {
	t.Helper()
	s, err := Scenario{
		Server: func(env node.Env) node.Handler { return &unruly{env: env, misdeed: misdeed, kept: new(noise)} },
		Set:    map[string]string{"duration": "1s"},
	}.completed()
	require.NoError(t, err)
	return s, s.Protocols[0]
}

// The guard must abandon a handler that never returns, and report where it is blocked. A handler
// that exceeds the memory limit must not be called again.
func TestGuard(t *testing.T) {
	testflags.OnlySlow(t)
	var g *guard.Guard
	guarded := func(l guard.Limits, misdeed func(u *unruly, from node.ID, r rsm.Request)) (*Result, error) {
		s, p := misbehavingScenario(t, misdeed)
		var r *Result
		err := s.guarded(l, func(s Scenario) {
			g = s.guard
			r = Run(s, p, 1)
		})
		return r, err
	}
	enough := guard.Limits{Call: time.Hour, Memory: 1 << 60}
	r, err := guarded(enough, func(*unruly, node.ID, rsm.Request) {})
	require.NoError(t, err)
	assert.NotEmpty(t, r.Operations)

	never := make(chan int)
	_, err = guarded(guard.Limits{Call: hangTimeout, Memory: 1 << 60}, func(*unruly, node.ID, rsm.Request) { <-never })
	require.ErrorContains(t, err, "Handlers Return")
	assert.Regexp(t, `chan receive\nquorumlab/lab.TestGuard\.func\S+  \S*run_limits_test.go:\d+\nquorumlab/lab.\(\*unruly\).Receive  \S*run_limits_test.go`, err.Error())

	_, err = guarded(guard.Limits{Call: time.Hour, Memory: 1}, func(u *unruly, _ node.ID, _ rsm.Request) {
		for !g.IsFull() { // wait for the guard's next memory check, however busy the host is
			time.Sleep(time.Millisecond)
		}
	})
	require.ErrorContains(t, err, "Memory Is Bounded")

	_, err = guarded(enough, func(*unruly, node.ID, rsm.Request) { runtime.Goexit() })
	require.ErrorContains(t, err, "a handler or another user function called runtime.Goexit")
}

// A replay runs under its scenario's guard, whether or not it has a saved configuration. A panic
// outside a handler is passed back to the test's goroutine as an error.
func TestGuardAppliesToReplays(t *testing.T) {
	testflags.OnlySlow(t)
	swarm, sound := misbehavingScenario(t, func(*unruly, node.ID, rsm.Request) {})
	never := make(chan int)
	_, hanging := misbehavingScenario(t, func(*unruly, node.ID, rsm.Request) { <-never })
	for hasConfig, s := range map[bool]Scenario{true: swarm, false: namedWith(t, "steady", "duration=1s")} {
		frozen := Run(s, sound, 1).Freeze()
		require.Equal(t, hasConfig, frozen.Config != nil)
		err := s.guarded(guard.Limits{Call: hangTimeout, Memory: 1 << 60}, func(s Scenario) { frozen.Run(s, hanging) })
		require.ErrorContains(t, err, "Handlers Return", "saved configuration: %v", hasConfig)
	}

	err := swarm.guarded(testLimits(), func(Scenario) { panic("a model of the user's") })
	assert.ErrorContains(t, err, "a model of the user's")
}
