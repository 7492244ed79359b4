package lab_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// syncPerRequest is a correct but slow server that starts a separate disk sync for each request.
type syncPerRequest struct {
	env      node.Env
	executor *rsm.Executor
	waiting  []rsm.Request
}

func (h *syncPerRequest) Start()             {}
func (h *syncPerRequest) Timeout(node.Timer) {}

func (h *syncPerRequest) Receive(from node.ID, m node.Message) {
	if r := m.(rsm.Request); h.executor.Admit(from, r) {
		h.waiting = append(h.waiting, r)
		h.env.Disk().Sync()
	}
}

func (h *syncPerRequest) Synced(node.Sync, error) {
	h.executor.Apply(h.waiting[0])
	h.waiting = h.waiting[1:]
}

// If a correct server is too overloaded to respond in time, the report must identify the bottleneck.
func TestReportExplainsDiskOverload(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	s.Servers, s.Clients, s.Duration = 1, []lab.Load{{Rate: 100}}, 6*time.Second
	s.Faults = func(*rand.Rand, int) sim.Schedule { return nil }
	s.World.Disk.Sync = sim.Constant(20 * time.Millisecond)
	r := lab.Run(s, lab.Protocol{Name: "hasty", Server: func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory {
		return func(env node.Env) node.Handler {
			return &syncPerRequest{env: env, executor: rsm.NewExecutor(env, rsm.NewKeyValue())}
		}
	}}, 1)
	require.Equal(t, lab.Live, r.Failure.Judge, r.Violation)
	assert.Regexp(t, `S1 waits up to \S+ s for its disk, where a sync takes up to 20 ms\. It requests \d+ syncs, and the disk performs them one at a time\.`, r.Account())
}

func TestConfigurationDescribesClients(t *testing.T) {
	clients := []lab.Load{{Calls: []lab.Call{{At: time.Second, Number: 125}}}, {Sessions: 1}, {Sessions: 1}, {Rate: 5}}
	r := lab.Result{Scenario: lab.Scenario{Clients: clients}}
	assert.Equal(t, `clients: client 1 with 1 operation at 1s
clients: clients 2 to 3, each with 1 session
clients: client 4 with a rate of 5 per second`, r.Configuration())
}

func TestCustomRunReportOmitsReplayCommand(t *testing.T) {
	never := lab.Check("nothing", func(t *lab.CheckT, _ *lab.Result) { t.Errorf("never holds") })
	report := lab.Run(lab.Scenario{Duration: time.Second, Schedule: sim.Schedule{}, Expect: []lab.Expectation{never}}, lab.Raft, 1).Account()
	assert.Contains(t, report, "The run was started by: go test")
	assert.NotContains(t, report, "To watch it")
}
