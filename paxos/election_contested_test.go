package paxos_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/sim"
)

// ballots observes the elections in a run. It counts attempts, elected leaders, and ballots that
// were promised to more than one server.
type ballots struct {
	promised map[paxos.Ballot]node.ID // the proposer to which each ballot was promised
	split    int
	tried    int
	led      int
}

func (b *ballots) Observe(e *sim.Event) {
	switch {
	case e.Kind == sim.Noted:
		switch e.Note.(type) {
		case paxos.Preparing:
			b.tried++
		case paxos.BecameLeader:
			b.led++
		}
	case e.Kind == sim.Sent:
		if m, ok := e.Message.(paxos.Promise); ok {
			if before := b.promised[m.Ballot]; before != 0 && before != e.Peer {
				b.split++
			}
			b.promised[m.Ballot] = e.Peer
		}
	}
}

// In Raft, two candidates can split the votes of one term. In Paxos, each ballot belongs to a
// single server, so its promises are never split. The test uses a narrow timeout range, so that
// nearly all servers start an election at the same time.
func TestPromisesAreNeverSplit(t *testing.T) {
	elections := testflags.Amount(100, 10_000)
	all := ballots{}
	for seed := range elections {
		world := sim.New(sim.Config{Seed: uint64(seed), Network: sim.Network{Latency: sim.Uniform(2*ms, 4*ms)}})
		servers := []node.ID{1, 2, 3, 4, 5}
		settings := paxos.DefaultConfig(servers)
		settings.LeaderTimeoutMax = settings.LeaderTimeoutMin + 5*ms
		for range servers {
			world.AddServer(func(env node.Env) node.Handler { return paxos.New(env, settings, nil) })
		}
		all.promised = make(map[paxos.Ballot]node.ID)
		world.Observe(&all)
		for world.Leader() == 0 {
			require.True(t, world.Step())
			require.Less(t, world.Now(), 2*seconds, "seed %d", seed)
		}
	}
	require.Zero(t, all.split)
	require.GreaterOrEqual(t, all.led, elections)
	require.Greater(t, all.tried, 2*elections, "the elections must be contested")
	t.Logf("%d elections, %d attempts", elections, all.tried)
}
