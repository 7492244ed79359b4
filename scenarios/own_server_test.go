package scenarios_test

import (
	"testing"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// single is a minimal service without replication: S1 handles every request and keeps its state in
// memory.
type single struct {
	env      node.Env
	executor *rsm.Executor
}

func (s *single) Start()                  {}
func (s *single) Timeout(node.Timer)      {}
func (s *single) Synced(node.Sync, error) {}

func (s *single) Receive(from node.ID, m node.Message) {
	request, ok := m.(rsm.Request) // requests are sent by value
	switch {
	case !ok: // ignore other messages, such as leadership transfers
	case s.env.ID() != 1:
		s.executor.Redirect(from, request, 1)
	case s.executor.Admit(from, request): // false for a duplicate request
		s.executor.Apply(request) // also responds to the client
	}
}

// The server would lose its state in a crash, so this test injects no faults.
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
