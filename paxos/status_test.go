package paxos_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/paxos"
	"quorumlab/sim"
)

func TestLogEntryShowsMembershipChange(t *testing.T) {
	c := newGrowingCluster(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(ms)}}, 4, func(s *paxos.Config) {
		s.SnapshotSlots = 0
	})
	a := c.addAdministrator(adminStep{seconds, change(1, 2, 3, 4)})
	for a.done == 0 {
		require.Less(t, c.Now(), 10*seconds)
		require.True(t, c.Step())
	}
	server := c.Handler(2).(*paxos.Server)
	var names []string
	for slot := server.First(); slot <= server.Last(); slot++ {
		if entry := server.LogEntry(uint64(slot)); entry.Name != "no-op" {
			require.Equal(t, entry.Name, entry.Text)
			require.Empty(t, entry.Command)
			names = append(names, entry.Name)
		}
	}
	require.Equal(t, []string{"[2 3 4]"}, names)
}
