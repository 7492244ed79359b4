package raft_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// These tests show how partial network partitions affect a cluster with and without PreVote and
// CheckQuorum. The partitions come from Omni-Paxos (EuroSys 2023), Howard and Abraham (2020), and
// Cloudflare's outage of November 2020. Downtime is the longest period in which no request
// completes, measured in election timeouts.

// rules specifies which election extensions a cluster uses.
type rules struct{ preVote, checkQuorum bool }

var (
	plain       = rules{false, false}
	preVoteOnly = rules{true, false}
	both        = rules{true, true}
)

// partitionEffect describes how a cluster behaved during a partition.
type partitionEffect struct {
	committed int // requests completed in the second half of the partition
	elections int // number of leaders elected during the partition, minus one; -1 if the leader never changed
	terms     raft.Term
	down      float64 // longest response gap, in election timeouts
}

// link is a pair of servers.
type link [2]node.ID

const (
	partitionStart  = 3 * time.Second
	partitionLength = 30 * time.Second
	electionTimeout = 300 * time.Millisecond
)

// underPartition runs a cluster of n servers, transfers leadership to leader, and cuts every link
// between servers except those in kept. The faults in before are injected after the transfer.
func underPartition(t *testing.T, r rules, n int, leader node.ID, kept []link, before ...sim.Fault) partitionEffect {
	t.Helper()
	return underPartitionOf(t, 7, r, n, leader, kept, before...)
}

func underPartitionOf(t *testing.T, seed uint64, r rules, n int, leader node.ID, kept []link, before ...sim.Fault) partitionEffect {
	t.Helper()
	settings := raft.DefaultConfig(ids(n))
	settings.PreVote, settings.CheckQuorum = r.preVote, r.checkQuorum
	network := sim.Network{Latency: sim.Uniform(time.Millisecond, 3*time.Millisecond)}
	c := newClusterOf(sim.Config{Seed: seed, Network: network}, n, settings, 2, 1<<30)
	admin := &administrator{servers: c.servers, until: -1, answers: make(map[rsm.Status]int)}
	c.world.AddClient(func(env node.Env) node.Handler { admin.env = env; return admin })
	require.NoError(t, c.world.Run(time.Second))
	c.world.At(time.Second, func() { admin.toAll(rsm.TransferLeadership{To: leader}) })
	require.NoError(t, c.world.Run(2*time.Second))
	require.Equal(t, leader, c.world.Leader())

	schedule := slices.Clone(before)
	for a := node.ID(1); int(a) <= n; a++ {
		for b := a + 1; int(b) <= n; b++ {
			if !slices.Contains(kept, link{a, b}) {
				schedule = append(schedule, sim.Partition{Span: sim.Between(partitionStart, partitionStart+partitionLength), Side: sim.Machine(a), Other: sim.Machine(b)})
			}
		}
	}
	c.world.Inject(schedule)
	require.NoError(t, c.world.Run(partitionStart))

	o := partitionEffect{elections: -1}
	terms := c.highestTerm()
	last := partitionStart
	answers := 0
	c.world.Observe(sim.ObserverFunc(func(e *sim.Event) {
		if _, ok := e.Note.(raft.BecameLeader); ok && e.Kind == sim.Noted {
			o.elections++
		}
		if reply, ok := e.Message.(rsm.Reply); ok && e.Kind == sim.Delivered && reply.Status == rsm.OK {
			o.down = max(o.down, float64(e.At-last)/float64(electionTimeout))
			last = e.At
			answers++
		}
	}))
	require.NoError(t, c.world.Run(partitionStart+partitionLength/2))
	half := answers
	require.NoError(t, c.world.Run(partitionStart+partitionLength-time.Millisecond))
	o.committed = answers - half
	o.terms = c.highestTerm() - terms
	o.down = max(o.down, float64(c.world.Now()-last)/float64(electionTimeout))

	require.NoError(t, c.world.Run(partitionStart+partitionLength+5*time.Second))
	require.Greater(t, answers, half+o.committed+100, "the cluster must recover when the partition heals")
	require.NoError(t, c.checker.CheckAll())
	return o
}

func (c *cluster) highestTerm() (highest raft.Term) {
	for _, id := range c.servers {
		if s, ok := c.world.Handler(id).(*raft.Server); ok {
			highest = max(highest, s.Term())
		}
	}
	return highest
}

// All links are cut except those to S1, which is not the leader.
func TestQuorumLossPartition(t *testing.T) {
	testflags.OnlySlow(t)
	kept := []link{{1, 2}, {1, 3}, {1, 4}, {1, 5}}
	for _, test := range []struct {
		rules  rules
		served bool
	}{{plain, true}, {preVoteOnly, false}, {both, true}} {
		o := underPartition(t, test.rules, 5, 3, kept)
		t.Logf("%+v: %+v", test.rules, o)
		require.Equal(t, test.served, o.committed > 0, "%+v", test.rules)
	}
}

// S1 is partitioned from the leader, S3, and falls behind. S3 is then isolated, and the other
// servers can reach only S1. No leader can be elected, because S1's log is out of date and no
// other server can reach a majority.
func TestConstrainedElectionPartition(t *testing.T) {
	testflags.OnlySlow(t)
	kept := []link{{1, 2}, {1, 4}, {1, 5}}
	lag := sim.Partition{Span: sim.Between(partitionStart-80*time.Millisecond, partitionStart+partitionLength), Side: "S1", Other: "S3"}
	for _, r := range []rules{plain, preVoteOnly, both} {
		o := underPartition(t, r, 5, 3, kept, lag)
		t.Logf("%+v: %+v", r, o)
		require.Zero(t, o.committed, "%+v", r)
	}
}

// In a three-server cluster, only the link between the leader and one follower is cut.
func TestChainedPartition(t *testing.T) {
	testflags.OnlySlow(t)
	kept := []link{{1, 2}, {1, 3}}
	changes := 0
	for seed := range uint64(30) {
		changes += underPartitionOf(t, seed, plain, 3, 2, kept).elections
	}
	t.Logf("%+v: %d changes in 30 runs", plain, changes)
	require.Greater(t, changes, 10, "S2 and S3 must keep deposing each other until S1 happens to win")
	o := underPartition(t, both, 3, 2, kept)
	t.Logf("%+v: %+v", both, o)
	require.Equal(t, -1, o.elections, "the leader must not change")
	require.Zero(t, o.terms)
	require.Less(t, o.down, 1.0)
}

// S1, S2 and the leader, S3, are fully connected. S4 can reach only S2, and S5 can reach only S3.
func TestTwoPartiallyConnectedFollowers(t *testing.T) {
	testflags.OnlySlow(t)
	kept := []link{{1, 2}, {1, 3}, {2, 3}, {2, 4}, {3, 5}}
	o := underPartition(t, plain, 5, 3, kept)
	t.Logf("%+v: %+v", plain, o)
	require.Greater(t, o.elections, 5, "without PreVote, the leader must keep changing")
	for _, r := range []rules{preVoteOnly, both} {
		o = underPartition(t, r, 5, 3, kept)
		t.Logf("%+v: %+v", r, o)
		require.Equal(t, -1, o.elections, "%+v", r)
		require.Positive(t, o.committed, "%+v", r)
	}
}

// S1, S2 and S3 are fully connected. The leader, S4, can reach only S2, and S5 is down.
func TestLeaderConnectedToOneFollower(t *testing.T) {
	testflags.OnlySlow(t)
	kept := []link{{1, 2}, {1, 3}, {2, 3}, {2, 4}}
	dead := sim.Crash{Span: sim.Between(partitionStart, partitionStart+partitionLength), Target: "S5"}
	for _, test := range []struct {
		rules  rules
		served bool
	}{{preVoteOnly, false}, {both, true}} {
		o := underPartition(t, test.rules, 5, 4, kept, dead)
		t.Logf("%+v: %+v", test.rules, o)
		require.Equal(t, test.served, o.committed > 0, "%+v", test.rules)
	}
}

// A server that rejoins after a partition deposes the leader, unless PreVote is enabled
// (dissertation §9.6).
func TestPreVoteProtectsLeaderFromRejoiningServer(t *testing.T) {
	testflags.OnlySlow(t)
	for _, test := range []struct {
		rules     rules
		disturbed bool
	}{{plain, true}, {preVoteOnly, false}, {both, false}} {
		settings := raft.DefaultConfig(ids(3))
		settings.PreVote, settings.CheckQuorum = test.rules.preVote, test.rules.checkQuorum
		c := newClusterOf(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}}, 3, settings, 1, 1<<30)
		require.NoError(t, c.world.Run(2*time.Second))
		leader, term := c.world.Leader(), c.highestTerm()
		away := sim.Machine(leader%3 + 1)
		c.world.Inject(sim.Schedule{sim.Partition{Span: sim.Between(2*time.Second, 5*time.Second), Side: away}})
		require.NoError(t, c.world.Run(8*time.Second))
		if test.disturbed {
			require.Greater(t, c.highestTerm(), term, "%+v", test.rules)
			continue
		}
		require.Equal(t, term, c.highestTerm(), "%+v", test.rules)
		require.Equal(t, leader, c.world.Leader(), "%+v", test.rules)
	}
}
