package scenarios_test

import (
	"testing"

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
	request, ok := m.(rsm.Request) // a value, not a pointer
	switch {
	case !ok: // such as a request to transfer the leadership
	case s.env.ID() != 1:
		s.executor.Redirect(from, request, 1)
	case s.executor.Admit(from, request): // it is no repetition
		s.executor.Apply(request) // and answer the client
	}
}

// The server loses its state when it stops, so this test has no faults.
func TestSingle(t *testing.T) {
	protocol := lab.Protocol{
		Name: "single",
		Server: func(_ []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
			return func(env node.Env) node.Handler {
				return &single{env, rsm.NewExecutor(env, machine())}
			}
		},
	}
	lab.Test(t, lab.Scenario{
		Protocols: []lab.Protocol{protocol},
		Seeds:     3,
		Schedule:  sim.Schedule{},
	})
}
