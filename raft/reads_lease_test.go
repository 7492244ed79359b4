package raft_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/sim"
)

// leaseRun slows down the leader's clock and partitions it from its peers, while clients can
// still reach both sides. It returns a violation if a client observes a stale read or, if inside
// is set, if an invariant is violated.
func leaseRun(seed uint64, mode raft.ReadMode, bound, drift float64, inside bool) error {
	settings := raft.DefaultConfig(ids(3))
	settings.Reads, settings.ClockDriftBound = mode, bound
	network := sim.Network{Latency: sim.Uniform(500*time.Microsecond, time.Millisecond)}
	c := newClusterOf(sim.Config{Seed: seed, Network: network}, 3, settings, 2, 1<<30)
	if !inside {
		c.world.Watch(func(node.ID, node.Handler) error { return nil })
	}
	c.retry = 10 * time.Millisecond // so that the clients find the new leader quickly
	r := &reader{servers: c.servers, clients: &c.clients, every: 2 * time.Millisecond}
	c.world.AddClient(func(env node.Env) node.Handler { r.env = env; return r })
	span := sim.Between(2*time.Second, 4*time.Second)
	c.world.Inject(sim.Schedule{
		sim.ClockDrift{Span: span, Target: sim.Leader, Rate: drift},
		sim.Partition{Span: span, Side: sim.Leader},
	})
	return c.world.Run(5 * time.Second)
}

// Lease reads are never stale if clock drift is within the configured bound, but can be stale
// beyond it. ReadIndex does not depend on clocks (dissertation §6.4.1).
func TestLeaseReadsRequireBoundedClockDrift(t *testing.T) {
	testflags.OnlySlow(t)
	stale := 0
	for seed := range scaledRuns(20) {
		require.NoError(t, leaseRun(seed, raft.ReadLease, 2, -0.5, true), "seed %d", seed)
		require.NoError(t, leaseRun(seed, raft.ReadIndex, 2, -0.9, true), "seed %d", seed)
		err := leaseRun(seed, raft.ReadLease, 2, -0.9, false)
		if v := (*node.Violation)(nil); errors.As(err, &v) {
			require.Equal(t, "Linearizability", v.Invariant, "seed %d", seed)
			stale++
		}
	}
	require.Greater(t, stale, int(scaledRuns(10)), "clock drift beyond the bound must cause stale reads")
}
