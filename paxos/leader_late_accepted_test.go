package paxos_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/paxos"
	"quorumlab/sim"
)

// Leadership moves between three servers while many Accepted messages are delayed beyond the end
// of their ballot. The invariants must hold when those messages reach a server that is the
// leader again.
func TestDelayedAcceptancesAcrossLeaderChanges(t *testing.T) {
	late := 0
	for seed := range seedsOf(80, 40) {
		c := newClusterWith(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Uniform(ms/2, 2*ms)}}, 3,
			func(s *paxos.Config) { s.KeepLeader = false })
		for range 4 {
			c.addClient(0, 1<<30, 1)
		}
		faults := sim.Schedule{sim.Filter{Types: "Accepted", Delay: sim.Uniform(0, 1500*ms)}}
		for at := seconds; at < 10*seconds; at += 700 * ms {
			faults = append(faults, sim.Partition{Span: sim.Between(at, at+350*ms), Side: "leader"})
		}
		c.Inject(faults)
		require.NoError(t, c.Run(12*seconds), "seed %d", seed)
		require.NoError(t, c.checker.CheckAll(), "seed %d", seed)
		late += c.Marks()[string(paxos.LateAccepted)]
	}
	require.Positive(t, late)
}
