package grading_test

import (
	"testing"

	raft "quorumlab/docs/exercises/grading/raft/solution"
	"quorumlab/docs/exercises/raft/paper"
	"quorumlab/internal/grading"
	"quorumlab/internal/grading/cluster"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

func newCarefulTickingRaft(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
	return &tickingRaft{State: paper.New(env, servers, machine, snapshotEvery), savesFirst: true}
}

// TestSolutionsSatisfyRaftInvariants runs correct solutions as user-defined protocols. The exhaustive tier
// uses the default seeds of lab.Test.
func TestSolutionsSatisfyRaftInvariants(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t)
	figure2 := map[string]string{"check-quorum": "off"}
	withLease := map[string]string{"check-quorum": "off", "drift": "false", "clockDrift": "off", "clockJump": "off", "clockSkew": "off", "clockStrobe": "off"}
	for _, c := range []struct {
		name string
		make cluster.Maker
		set  map[string]string
	}{
		{"solution", raft.New, figure2},
		{"ticking", newCarefulTickingRaft, withLease},
		{"literal", newLiteralRaft, figure2},
	} {
		p := lab.Protocol{
			Name: c.name,
			Server: func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
				return func(env node.Env) node.Handler { return c.make(env, servers, machine(), settings.SnapshotEvery) }
			},
			Invariants: lab.RaftRules,
		}
		lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{p}, Seeds: testflags.SlowAmount(10, 0), Set: c.set})
	}
}
