package lab_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
)

// uncoordinated is a server that applies the requests that it receives to its own state machine.
type uncoordinated struct{ sharedStateServer }

func (u uncoordinated) Receive(from node.ID, m node.Message) {
	if request := m.(rsm.Request); u.executor.Admit(from, request) {
		u.executor.Apply(request)
	}
}

func TestReferenceAllowsLeaderlessReordering(t *testing.T) {
	p := lab.Protocol{Name: "uncoordinated"}
	p.Server = func(_ []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler {
			return uncoordinated{sharedStateServer{env: env, executor: rsm.NewExecutor(env, machine())}}
		}
	}
	s := lab.Scenario{Workload: lab.KeyValueWorkload(3, false), Duration: 200 * time.Millisecond}
	s.Workload.Reference = func() workload.Reference { return keyValueReference{rsm.NewKeyValue()} }
	assert.Equal(t, lab.StateEquality, lab.Run(s, p, 1).Failure.Invariant)

	// The servers still violate linearizability, but now only the history check can detect it.
	p.Guarantees.NoLeader = true
	assert.Equal(t, lab.Outside, lab.Run(s, p, 1).Failure.Judge)
}
