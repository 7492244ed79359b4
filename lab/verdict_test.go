package lab_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// refuser is a server that rejects every command.
type refuser struct{ env node.Env }

func (refuser) Start()                  {}
func (refuser) Timeout(node.Timer)      {}
func (refuser) Synced(node.Sync, error) {}

func (s refuser) Receive(from node.ID, m node.Message) {
	if r, ok := m.(rsm.Request); ok {
		s.env.Send(from, rsm.Reply{Client: r.Client, Sequence: r.Sequence, Status: rsm.Refused})
	}
}

func TestRejectingAllRequestsViolatesLiveness(t *testing.T) {
	steady, err := lab.ByName("steady")
	require.NoError(t, err)
	p := lab.Protocol{Name: "refuser", Server: func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return refuser{env} }
	}}
	r := lab.Run(steady, p, 1)
	assert.Equal(t, lab.Class{Judge: lab.Live, Invariant: "Liveness"}, r.Failure)
	assert.Contains(t, r.Violation, "were rejected")
}

// A service may be unavailable while a fault is active. If the fault never ends, the run cannot show
// whether the service would have recovered, so the verdict is unknown.
func TestPermanentFaultLeavesVerdictUnknown(t *testing.T) {
	for _, p := range []lab.Protocol{lab.InSync, lab.MQTT} {
		s, err := lab.ByName(p.Scenario)
		require.NoError(t, err)
		s = s.WithFaults(sim.Schedule{sim.Partition{Span: sim.Between(500*time.Millisecond, 0), Side: sim.All, Other: sim.Clients}})
		r := lab.Run(s, p, 0)
		assert.Equal(t, linearizability.VerdictUnknown, r.Verdict, "%s: %s", p.Name, r.Violation)
	}
}

func TestViolationMentionsCorruptionOfMajority(t *testing.T) {
	violation := func(corrupt sim.Target) string {
		rot := sim.BitRot{Instant: sim.At(2 * second), Target: corrupt, Settled: true}
		s := expecting(lab.LeaderStays(seconds(4, 5)), rot, sim.Crash{Span: seconds(3, 4), Target: sim.All})
		r := lab.Run(s, lab.Raft, 1)
		require.NotEmpty(t, r.Violation)
		return r.Violation
	}
	s := expecting(lab.AnswersWithin(seconds(5, 6), 200*milli),
		sim.BitRot{Instant: sim.At(2 * second), Target: sim.All, Settled: true}, sim.Crash{Span: seconds(3, 4), Target: sim.All})
	assert.Contains(t, lab.Run(s, lab.Raft, 1).Violation, "The corruption of S1+S2+S3 is outside the protocol's fault model")
	assert.NotContains(t, violation("S1"), "fault model")
}

func TestViolationMentionsClockJumpWithLeaseReads(t *testing.T) {
	violation := func(reads string, jumpAt float64) string {
		jump := sim.ClockJump{Instant: sim.Instant{At: seconds(jumpAt, 0).Start}, Target: sim.Leader, By: sim.Duration(-10 * second)}
		s := expecting(lab.LeaderStays(seconds(1, 3)), jump, sim.Crash{Span: seconds(2, 3), Target: sim.All})
		s.Set = map[string]string{"reads": reads}
		r := lab.Run(s, lab.Raft, 1)
		require.NotEmpty(t, r.Violation)
		return r.Violation
	}
	assert.Contains(t, violation("lease", 1.5), "lease reads assume that clocks never jump")
	assert.NotContains(t, violation("lease", 4), "fault model")
	assert.NotContains(t, violation("log", 1.5), "fault model")
}
