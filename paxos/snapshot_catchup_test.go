package paxos_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/paxos"
	"quorumlab/sim"
)

// A lagging server catches up even if the other servers take new snapshots faster than they can
// transfer one. If the transfer restarted with each new snapshot, the server would apply nothing
// for as long as the clients kept sending requests.
func TestSnapshotTransferCompletesUnderLoad(t *testing.T) {
	testflags.OnlySlow(t)
	for seed := range seedsOf(4, 1) {
		world := sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Uniform(ms/2, 2*ms)}}
		c := newClusterWith(world, 3, func(s *paxos.Config) {
			s.SnapshotSlots, s.SnapshotKeep, s.SnapshotChunkBytes = 20, 0, 8
		})
		for range 10 {
			c.addClient(0, 1_000_000, 1)
		}
		require.NoError(t, c.Run(seconds))
		behind := c.servers[0]
		if behind == c.Leader() {
			behind = c.servers[1]
		}
		c.Crash(behind)
		require.NoError(t, c.Run(2*seconds))
		c.Restart(behind)
		lacks := c.server(c.Leader()).Chosen()
		require.NoError(t, c.Run(3*seconds))
		require.Greater(t, c.server(behind).Chosen(), lacks, "seed %d", seed)
		require.NoError(t, c.checker.CheckAll())
	}
}
