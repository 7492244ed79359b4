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

// uncoordinatedWithReference returns uncoordinated servers, and a scenario that checks them against a reference.
func uncoordinatedWithReference() (lab.Scenario, lab.Protocol) {
	p := lab.Protocol{Name: "uncoordinated"}
	p.Server = func(_ []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler {
			return uncoordinated{sharedStateServer{env: env, executor: rsm.NewExecutor(env, machine())}}
		}
	}
	s := lab.Scenario{Workload: lab.KeyValueWorkload(3, false), Duration: 200 * time.Millisecond}
	s.Workload.Reference = func() workload.Reference { return keyValueReference{rsm.NewKeyValue()} }
	return s, p
}

func TestReferenceAllowsLeaderlessReordering(t *testing.T) {
	s, p := uncoordinatedWithReference()
	assert.Equal(t, lab.StateEquality, lab.Run(s, p, 1).Failure.Invariant)

	// The servers still violate linearizability, but now only the history check can detect it.
	p.Guarantees.NoLeader = true
	assert.Equal(t, lab.Outside, lab.Run(s, p, 1).Failure.Judge)
}

func TestReorderingEndsClaimsAboutReplicas(t *testing.T) {
	s, p := uncoordinatedWithReference()
	// With a leader, the first reordering is a violation, which dates it independently.
	reorderedAt := lab.Run(s, p, 1).FailedAt()
	p.Guarantees.NoLeader = true
	reordered := lab.Run(s, p, 1)
	s.Servers = 1
	ordered := lab.Run(s, p, 1)

	for _, name := range []string{lab.StateEquality, lab.RightAnswer} {
		assert.Equal(t, reorderedAt, heldUntil(t, reordered, name), name)
		assert.NotContains(t, reordered.Evidence().Invariants, name)
		assert.Greater(t, heldUntil(t, ordered, name), ordered.Length, name)
		assert.Contains(t, ordered.Evidence().Invariants, name)
	}
	const note = "The Reference was not used after replicas applied commands in different orders."
	assert.Contains(t, reordered.Evidence().Notes, note)
	assert.NotContains(t, ordered.Evidence().Notes, note)
}

// heldUntil returns the time at which the player stops showing a tick for the named property.
func heldUntil(t *testing.T, r *lab.Result, name string) time.Duration {
	t.Helper()
	for _, property := range r.Checks().Properties {
		if property.Name == name {
			return property.HeldUntil
		}
	}
	t.Fatalf("the run does not list %s", name)
	return 0
}
