package printed

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

// volatile is a server that loses its data in a crash.
type volatile struct {
	executor *rsm.Executor
	onApply  func()
}

func (s *volatile) Start()                  {}
func (s *volatile) Timeout(node.Timer)      {}
func (s *volatile) Synced(node.Sync, error) {}

func (s *volatile) Receive(from node.ID, m node.Message) {
	if request, ok := m.(rsm.Request); ok {
		if entry, isNew := s.executor.Submit(from, request, 1); isNew {
			s.onApply()
			s.executor.Apply(entry)
		}
	}
}

func volatileScenario(onApply func()) lab.Scenario {
	server := func(_ []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return &volatile{rsm.NewExecutor(env, machine()), onApply} }
	}
	return lab.Scenario{Protocols: []lab.Protocol{{Name: "volatile", Server: server}}, Servers: 1, Seeds: 5}
}

// openMissing panics inside a library, with a message that contains an absolute path.
func openMissing() {
	assert.Condition(nil, func() bool {
		dir, _ := os.Getwd()
		_, err := os.Open(dir + "/missing")
		panic(err)
	})
}

func TestSwarm(t *testing.T) {
	s := volatileScenario(func() {})
	s.Set = map[string]string{"duration": "3s"}
	lab.Test(t, s)
}

func TestExploration(t *testing.T) { lab.Explore(t, volatileScenario(func() {})) }

func TestServerPanic(t *testing.T) {
	s := volatileScenario(openMissing)
	s.Schedule = sim.Schedule{}
	lab.Test(t, s)
}

func TestCheck(t *testing.T) {
	s := volatileScenario(func() {})
	s.Schedule, s.Duration, s.SafetyOnly = sim.Schedule{}, time.Second, true
	s.Expect = []lab.Expectation{
		lab.Check("no operations", func(t *lab.CheckT, r *lab.Result) { assert.Zero(t, len(r.Operations)) }),
		lab.Check("no time", func(t *lab.CheckT, r *lab.Result) { assert.Zero(t, r.Length) }),
	}
	lab.Test(t, s)
}

func testHandler(t *testing.T, handler func(*lab.Job)) {
	s := lab.Queues{"orders": {Lease: time.Second}}.Scenario(
		lab.Producer{Queue: "orders", Rate: 2},
		lab.Consumer{Queue: "orders"}.Handle(handler),
	)
	s.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	s.Protocols, s.Seeds = []lab.Protocol{lab.Raft}, 1
	lab.Test(t, s)
}

func TestHandler(t *testing.T) {
	testHandler(t, func(job *lab.Job) {
		job.Effect("charge")
		job.Acknowledge()
	})
}

func TestHandlerPanic(t *testing.T) { testHandler(t, func(*lab.Job) { openMissing() }) }

func TestHandlerAssertion(t *testing.T) {
	testHandler(t, func(job *lab.Job) {
		require.True(t, job.EffectOnce("charge", job.Text))
		job.Acknowledge()
	})
}

func TestScript(t *testing.T) {
	c := lab.Scenario{Protocols: staleReads.Protocols, Set: staleReads.Set}.Script(t)
	c.Put("x", "old")
	c.WaitForSameState()
	stale := c.Followers()[0]
	c.Cut(sim.Machine(stale))
	c.Put("x", "new")
	c.Client(stale).Get("x")
}

func TestStudy(t *testing.T) {
	s := volatileScenario(func() {})
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 1100*time.Millisecond), Target: sim.All}}
	comparison.Test(t, comparison.Study{Scenario: s})
}
