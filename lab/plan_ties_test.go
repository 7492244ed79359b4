package lab

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/sim"
)

// With this latency, most elections have rivals. The counts must pass Pearson's test of a uniform distribution.
func TestNoServerLeadsMoreOften(t *testing.T) {
	testflags.OnlySlow(t)
	const seeds = 200
	critical := map[int]float64{1: 10.83, 2: 13.82} // by the degrees of freedom, for p = 0.001
	for _, running := range [][]node.ID{{1, 2, 3}, {1, 2}, {1, 3}} {
		s := namedWith(t, "steady", "servers=3", "latency=60ms", "clients=1", "duration=1s")
		for id := range node.ID(3) {
			if !slices.Contains(running, id+1) {
				s = s.WithFaults(sim.Schedule{sim.Crash{Span: sim.Span{Start: 1}, Target: sim.Target(sim.Name(id + 1))}})
			}
		}
		led := make(map[node.ID]float64)
		elected := 0.0
		for seed := range uint64(seeds) {
			r, err := Measure(s, Paxos, seed+1, func(*sim.World) {})
			require.NoError(t, err)
			if len(r.Leaders) > 0 {
				led[r.Leaders[0].Leader]++
				elected++
			}
		}
		require.Greater(t, elected, seeds/2.0)
		expected, squares := elected/float64(len(running)), 0.0
		for _, id := range running {
			squares += (led[id] - expected) * (led[id] - expected) / expected
		}
		assert.Less(t, squares, critical[len(running)-1], "%v", led)
	}
}

func TestReplaysKeepTheOrderOfTheirClients(t *testing.T) {
	s := namedWith(t, "leader-crash", "leader=S1", "clients=2")
	r := Run(s, Raft, 1)
	file, err := r.Freeze().MarshalJSON()
	require.NoError(t, err)
	saved, err := parseReplay(file)
	require.NoError(t, err)
	again := func() *Result { return Run(saved.scenarioFrom(mustFind("leader-crash")), Raft, 1) }
	assert.Equal(t, r.Fingerprint, again().Fingerprint)
	assert.NotEqual(t, []node.ID{1, 2, 3, 4, 5}, again().plan.serversOfClients())

	saved.shufflesServers = false // as in the files of release 0.6
	assert.Equal(t, []node.ID{1, 2, 3, 4, 5}, again().plan.serversOfClients())
}
