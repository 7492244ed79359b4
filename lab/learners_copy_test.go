package lab

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const copiedValues, copiedValueBytes = 200, 20_000

// snapshotCopyTime returns how long S4 takes to copy a snapshot of 4 MB over a slow link. If the cluster
// has three members, S4 is a new server.
func snapshotCopyTime(t *testing.T, p Protocol, members int, bandwidth int64) time.Duration {
	const start = 5 * time.Second
	delay := sim.Uniform(500*time.Microsecond, 1500*time.Microsecond)
	w := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: delay}, Disk: sim.DiskTiming{Sync: delay}})
	for range 4 {
		w.AddServer(func(env node.Env) node.Handler {
			if p.Name == Raft.Name {
				config := raft.DefaultConfig(schedules.Servers(members))
				config.SnapshotEntries, config.SnapshotKeep = copiedValues, 0
				return raft.New(env, config, rsm.NewKeyValue())
			}
			config := paxos.DefaultConfig(schedules.Servers(members))
			config.SnapshotSlots, config.SnapshotKeep = copiedValues, 0
			return paxos.New(env, config, rsm.NewKeyValue())
		})
	}
	var client node.Env
	w.AddClient(func(env node.Env) node.Handler { client = env; return workload.Idle{} })
	w.Inject(sim.Schedule{
		sim.Crash{Span: sim.Between(0, start), Target: "S4"},
		sim.Bandwidth{Target: "S4", BytesPerSecond: bandwidth},
	})
	for i := range copiedValues {
		put := rsm.Request{Client: rsm.ClientID(i + 1), Sequence: 1, Command: rsm.Put(fmt.Sprint(i), strings.Repeat("v", copiedValueBytes))}
		w.At(time.Second+time.Duration(i)*5*time.Millisecond, func() { client.Send(w.Leader(), put) })
	}
	if members == 3 {
		w.At(start, func() { client.Send(w.Leader(), rsm.ChangeMembership{ID: 1, Servers: schedules.Servers(4)}) })
	}
	require.NoError(t, w.Run(start+time.Millisecond))
	require.NoError(t, w.WaitFor(func() bool { return viewOf(w.Handler(4)).Applied > 0 }, 5*time.Minute))
	return w.Now() - start
}

// Duplicate chunks must not multiply the duration of a copy, whether or not the receiver is a member.
func TestSnapshotCopyUsesBandwidth(t *testing.T) {
	testflags.OnlySlow(t)
	for _, test := range []struct {
		protocol   Protocol
		bandwidths []int64
	}{
		// Raft's chunks are four times as large, and a leader abandons a new server if one takes 3 s.
		{Raft, []int64{100_000, 200_000, 300_000, 500_000, 1_000_000, 2_000_000}},
		{Paxos, []int64{50_000, 100_000, 200_000, 300_000, 1_000_000}},
	} {
		for _, bandwidth := range test.bandwidths {
			ideal := float64(copiedValues*copiedValueBytes) / float64(bandwidth)
			for _, members := range []int{3, 4} {
				took := snapshotCopyTime(t, test.protocol, members, bandwidth)
				assert.InEpsilon(t, ideal, took.Seconds(), 0.2, "%s with %d members at %d B/s", test.protocol.Name, members, bandwidth)
			}
		}
	}
}
