package scenarios_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// single lets S1 do all the work, in its memory.
type single struct {
	env      node.Env
	executor *rsm.Executor
}

func (s *single) Start()                  {}
func (s *single) Timeout(node.Timer)      {}
func (s *single) Synced(node.Sync, error) {}

func (s *single) Receive(from node.ID, m node.Message) {
	request := m.(rsm.Request) // a value, not a pointer
	switch {
	case s.env.ID() != 1:
		s.executor.Redirect(from, request, 1)
	case s.executor.Admit(from, request): // it is no repetition
		s.executor.Apply(request) // and answer the client
	}
}

func TestSingle(t *testing.T) {
	scenario := lab.Scenario{
		Seeds: 3,
		Server: func(env node.Env) node.Handler {
			return &single{env, rsm.NewExecutor(env, rsm.NewKeyValue())}
		},
	}
	lab.Test(t, scenario.WithFaults(nil))
}

func TestFaultOfLeaderBeforeElection(t *testing.T) {
	notes := func(start time.Duration) string {
		pause := sim.Pause{Span: sim.Between(start, start+time.Second), Target: sim.Leader}
		scenario := lab.Scenario{Duration: time.Second}.WithDefaults().WithFaults(sim.Schedule{pause})
		return fmt.Sprint(lab.Run(scenario, lab.Raft, 1).Evidence().Notes)
	}
	assert.Contains(t, notes(time.Millisecond), "hit a random server")
	assert.NotContains(t, notes(time.Second), "hit a random server")
}
