package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// probeStart is the time at which startProbe's client begins to probe.
const probeStart = time.Second

// startProbe starts a client for five servers that never respond, and whose leader reports *members.
// The returned function runs the simulation until the given time, and returns the memberships that
// the client has requested since the previous call.
func startProbe(t *testing.T, changes Changes, members *[]node.ID) (requestsUntil func(time.Duration) [][]node.ID) {
	w := sim.New(sim.Config{Seed: 1})
	cluster := Cluster{World: w, Machines: schedules.Servers(5), Log: new(Log), Tracker: new(Tracker)}
	for range cluster.Machines {
		w.AddServer(func(node.Env) node.Handler { return workload.Idle{} })
	}
	changes.Every = time.Hour // so that there are no random changes
	changes.Until = time.Hour
	w.AddClient(RandomChanges(cluster, changes, &Probe{
		From:    probeStart,
		Members: func() []node.ID { return *members },
		Applied: func() []uint64 { return make([]uint64, len(cluster.Machines)) },
		Copied:  func(node.ID) int { return 0 },
	}))

	var requested [][]node.ID
	w.Observe(sim.ObserverFunc(func(e *sim.Event) {
		if m, ok := e.Message.(rsm.ChangeMembership); ok {
			requested = append(requested, m.Servers)
		}
	}), sim.Sent)
	return func(until time.Duration) [][]node.ID {
		requested = nil
		require.NoError(t, w.Run(until))
		return requested
	}
}

// requireSubsets checks that there is a request, and that every request names only the given servers.
func requireSubsets(t *testing.T, servers []node.ID, requested [][]node.ID) {
	t.Helper()
	require.NotEmpty(t, requested)
	for _, members := range requested {
		require.Subset(t, servers, members)
	}
}

// A change that is still pending may add a machine that has since been lost. If leaders change too
// often to give up on that machine, the request never receives a response.
func TestProbeAbandonsPendingChange(t *testing.T) {
	members, withLost := []node.ID{1, 2}, []node.ID{1, 2, 3}
	requestsUntil := startProbe(t, Changes{
		Members: members,
		Moves:   []schedules.Move{{At: probeStart / 2, Members: withLost, Stays: 1, Decide: members}},
		Lost:    map[node.ID]time.Duration{3: probeStart - RequestInterval},
	}, &members)
	require.Contains(t, requestsUntil(probeStart-1), withLost)
	requireSubsets(t, members, requestsUntil(2*probeStart))
}

// The membership that the client remembers may include machines that have since been removed and lost.
// A request based on that membership would add them again, and they would never catch up.
func TestProbeWaitsForLeaderToReportMembers(t *testing.T) {
	var members []node.ID
	requestsUntil := startProbe(t, Changes{
		Members: []node.ID{1, 2, 3, 4, 5},
		Lost:    map[node.ID]time.Duration{4: probeStart / 2, 5: probeStart / 2},
	}, &members)
	assert.Empty(t, requestsUntil(2*probeStart))

	members = []node.ID{1, 2, 3}
	requireSubsets(t, members, requestsUntil(3*probeStart))
}
