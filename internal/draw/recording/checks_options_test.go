package recording

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// A checker skips the invariants that do not apply to its servers' configuration, and a correct run
// may violate them.
func TestSkippedInvariantsAreNotClaimed(t *testing.T) {
	const (
		resigns   = "Leaders That Hear No Majority Resign"
		sticks    = "Servers Stick to Their Leader"
		keeps     = "Acceptors Stand by Their Leader"
		readsWait = "Reads Wait for a Round That Began After Them"
		snapshots = "Snapshots Agree"
	)
	steady, err := lab.ByName("steady")
	require.NoError(t, err)
	steady, err = steady.With("duration=500ms", "rate=10", "faults=none")
	require.NoError(t, err)
	for name, c := range map[string]struct {
		protocol lab.Protocol
		settings lab.Settings
		skipped  []string
	}{
		"raft without CheckQuorum": {lab.Raft, lab.Settings{NoCheckQuorum: true}, []string{resigns, sticks}},
		"raft with leases":         {lab.Raft, lab.Settings{Reads: lab.ReadLease}, []string{readsWait}},
		"paxos without KeepLeader": {lab.Paxos, lab.Settings{NoPreVote: true}, []string{keeps}},
		"paxos with leases":        {lab.Paxos, lab.Settings{Reads: lab.ReadLease}, []string{readsWait}},
		"paxos with files":         {lab.Paxos, lab.Settings{SnapshotFileBytes: 1024}, []string{snapshots}},
	} {
		// The scenario's settings do not reveal this configuration.
		custom := c.protocol
		custom.Server = func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
			return c.protocol.Server(servers, machine, c.settings)
		}
		usual, configured := Record(steady, c.protocol, 1), Record(steady, custom, 1)
		require.Subset(t, usual.ticksAt(0), c.skipped, name)
		isSkipped := func(invariant string) bool { return slices.Contains(c.skipped, invariant) }
		assert.Equal(t, slices.DeleteFunc(usual.ticksAt(0), isSkipped), configured.ticksAt(0), name)
		assert.Equal(t, slices.DeleteFunc(usual.Result.Evidence().Invariants, isSkipped), configured.Result.Evidence().Invariants, name)
	}
}

func TestIsolatedLeaderThatStaysHasNoTickForResigning(t *testing.T) {
	link, err := ParseLink("sandbox/raft/1?v=8&faults=partition,start=1s,side=leader")
	require.NoError(t, err)
	run, err := link.Record()
	require.NoError(t, err)
	require.Len(t, run.Result.Leaders, 2)
	turns := run.Roles[run.Result.Leaders[0].Leader-1]
	require.Equal(t, node.LeaderRole, turns[len(turns)-1].Role)
	assert.NotContains(t, run.ticksAt(run.Length), "Leaders That Hear No Majority Resign")
	assert.Contains(t, run.ticksAt(run.Length), "Election Safety")
}
