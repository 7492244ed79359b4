package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab/internal/admin"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// earlyAcknowledger is an environment that acknowledges a transfer as soon as the leader offers it.
type earlyAcknowledger struct{ node.Env }

func (e earlyAcknowledger) Send(to node.ID, m node.Message) {
	e.Env.Send(to, m)
	if _, offers := m.(raft.TimeoutNow); offers {
		administrator := workload.ClientID(2) // added after the scenario's only client
		e.Env.Send(administrator, rsm.AdminReply{Status: rsm.OK, Leader: to})
	}
}

func TestOnlyBuiltInProtocolsMustAwaitTransfer(t *testing.T) {
	s := Scenario{
		Servers: 3, Duration: time.Second, Clients: []Load{{Rate: 20}},
		Schedule: sim.Schedule{sim.Transfer{Instant: sim.At(700 * time.Millisecond), Target: sim.Follower}},
	}
	custom := Raft
	custom.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		factory := Raft.Server(servers, machine, settings)
		return func(env node.Env) node.Handler { return factory(earlyAcknowledger{env}) }
	}
	r := Run(s, custom, 1)
	require.NoError(t, r.Err)
	assert.Empty(t, r.Violation)
	assert.NotContains(t, r.CheckedInvariants(), admin.TransferInvariant)

	r = Run(s, builtInProtocol(custom), 1)
	assert.Equal(t, Class{Judge: Inside, Invariant: admin.TransferInvariant.Name}, r.Failure)
	assert.Contains(t, r.CheckedInvariants(), admin.TransferInvariant)
	assert.Empty(t, Run(s.Only(OneLeaderPerTerm), builtInProtocol(custom), 1).Violation)
}
