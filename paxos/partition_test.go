package paxos_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/sim"
)

// These tests cover partial network partitions, in which only some links between servers fail. The
// partitions come from Omni-Paxos (EuroSys 2023), Howard and Abraham ("Raft does not Guarantee
// Liveness in the face of Network Faults", 2020) and Cloudflare's outage of November 2020.

// elections counts how often a server becomes the leader.
type elections int

func (n *elections) Observe(e *sim.Event) {
	if _, ok := e.Note.(paxos.BecameLeader); ok && e.Kind == sim.Noted {
		*n++
	}
}

// cut returns faults that cut every link between n servers during span, except for the given links.
func cut(span sim.Span, n int, links ...[2]node.ID) (faults sim.Schedule) {
	works := make(map[[2]node.ID]bool)
	for _, link := range links {
		works[link] = true
	}
	for a := node.ID(1); int(a) <= n; a++ {
		for b := a + 1; int(b) <= n; b++ {
			if !works[[2]node.ID{a, b}] {
				faults = append(faults, sim.Partition{Span: span, Side: sim.Machine(a), Other: sim.Machine(b)})
			}
		}
	}
	return faults
}

const cutStart, cutEnd = 2 * seconds, 12 * seconds

var cutSpan = sim.Between(cutStart, cutEnd)

var plain = func(c *paxos.Config) {
	c.KeepLeader, c.AskFirst, c.CheckQuorum = false, false, false
	c.MaxPatience = 1
}
var keepOnly = func(c *paxos.Config) { c.KeepLeader, c.CheckQuorum = true, false }
var both = func(*paxos.Config) {}

func TestPartialConnectivity(t *testing.T) {
	testflags.OnlySlow(t)
	for name, test := range map[string]struct {
		n       int
		leader  node.ID
		faults  sim.Schedule
		change  func(*paxos.Config)
		serves  bool   // whether requests complete during the partition
		changes [2]int // minimum and maximum number of leader changes
	}{
		// In "quorum loss", only the links to S1 work, and S3 is the leader. The "plain" cases disable
		// KeepLeader, pre-votes, CheckQuorum and backoff, and the "both" cases use the defaults.
		"quorum loss, plain":                      {5, 3, quorumLoss, plain, true, [2]int{1, 100}},
		"quorum loss, KeepLeader only":            {5, 3, quorumLoss, keepOnly, false, [2]int{0, 0}},
		"quorum loss, both":                       {5, 3, quorumLoss, both, true, [2]int{1, 1}},
		"constrained, both":                       {5, 3, constrained, both, true, [2]int{1, 1}},
		"chained, plain":                          {3, 2, chained, plain, true, [2]int{10, 1000}},
		"chained, both":                           {3, 2, chained, both, true, [2]int{0, 0}},
		"two partially connected followers, both": {5, 3, partialFollowers, both, true, [2]int{0, 0}},
		"leader cannot receive, KeepLeader only":  {5, 3, inboundLoss, keepOnly, false, [2]int{0, 0}},
		"leader cannot receive, both":             {5, 3, inboundLoss, both, true, [2]int{1, 2}},
		"stranded leader, KeepLeader only":        {5, 4, stranded, keepOnly, false, [2]int{0, 100}},
		"stranded leader, both":                   {5, 4, stranded, both, true, [2]int{1, 3}},
		"isolated follower rejoins":               {5, 3, isolatedFollower, both, true, [2]int{0, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range seedsOf(3, 1) {
				c := newClusterWith(sim.Config{
					Seed: seed, Network: sim.Network{Latency: sim.Uniform(ms/2, 2*ms)},
				}, test.n, test.change)
				c.Inject(test.faults)
				c.addClient(0, 1, test.leader) // the first request makes this server the leader
				require.NoError(t, c.Run(cutStart))
				require.Equal(t, test.leader, c.Leader())
				k := c.addClient(0, 1<<30, test.leader)
				var changes elections
				c.Observe(&changes)

				require.NoError(t, c.Run(cutEnd-5*seconds))
				before := k.sequence
				require.NoError(t, c.Run(cutEnd-ms))
				require.Equal(t, test.serves, k.sequence > before+10, "seed %d: %d served; %v", seed, k.sequence-before, c)
				require.GreaterOrEqual(t, int(changes), test.changes[0], "seed %d", seed)

				before = k.sequence
				require.NoError(t, c.Run(cutEnd+2*seconds))
				require.Greater(t, k.sequence, before+10, "requests must complete after the partition heals, seed %d", seed)
				require.LessOrEqual(t, int(changes), test.changes[1], "seed %d", seed)
				require.NoError(t, c.checker.CheckAll())
			}
		})
	}
}

var (
	quorumLoss = cut(cutSpan, 5, [2]node.ID{1, 2}, [2]node.ID{1, 3}, [2]node.ID{1, 4}, [2]node.ID{1, 5})
	// S1 first falls behind. The leader, S3, is then isolated, and the other servers can reach
	// only S1.
	constrained = append(
		sim.Schedule{sim.Partition{Span: sim.Between(500*ms, cutStart), Side: sim.Machine(1), Other: sim.Machine(3)}},
		cut(cutSpan, 5, [2]node.ID{1, 2}, [2]node.ID{1, 4}, [2]node.ID{1, 5})...)
	chained = cut(cutSpan, 3, [2]node.ID{1, 2}, [2]node.ID{1, 3})
	// S1, S2 and S3 are fully connected. S4 can reach only S2, and S5 can reach only S3.
	partialFollowers = cut(cutSpan, 5, [2]node.ID{1, 2}, [2]node.ID{1, 3}, [2]node.ID{2, 3}, [2]node.ID{2, 4}, [2]node.ID{3, 5})
	// The leader, S4, can reach only S2, and S5 is down.
	stranded = append(
		sim.Schedule{sim.Crash{Span: cutSpan, Target: sim.Machine(5)}},
		cut(cutSpan, 5, [2]node.ID{1, 2}, [2]node.ID{1, 3}, [2]node.ID{2, 3}, [2]node.ID{2, 4})...)
	inboundLoss      = sim.Schedule{sim.Partition{Span: cutSpan, Side: sim.Machine(3), Direction: sim.Inward}}
	isolatedFollower = sim.Schedule{sim.Partition{Span: cutSpan, Side: sim.Machine(1)}}
)

// The longest response gap is a small multiple of the leader timeout. A leader that loses its
// quorum steps down after one timeout, by which time the other servers' timeouts have almost
// expired.
func TestDowntimeIsBoundedByLeaderTimeout(t *testing.T) {
	testflags.OnlySlow(t)
	for _, timeout := range []time.Duration{50 * ms, 500 * ms, 5 * seconds} {
		c := newClusterWith(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Uniform(ms/2, 2*ms)}}, 5,
			func(s *paxos.Config) {
				s.LeaderTimeoutMin, s.LeaderTimeoutMax, s.HeartbeatInterval = timeout, 2*timeout, timeout/5
			})
		const start = 20 * seconds
		c.Inject(cut(sim.Between(start, start+60*seconds), 5,
			[2]node.ID{1, 2}, [2]node.ID{1, 3}, [2]node.ID{1, 4}, [2]node.ID{1, 5}))
		c.addClient(0, 1, 3)
		require.NoError(t, c.Run(start))
		k := c.addClient(0, 1<<30, 1)
		served := func() uint64 { return k.sequence }
		require.NoError(t, c.Run(start+10*ms))
		last, longest, since := served(), time.Duration(0), c.Now()
		for c.Now() < start+60*seconds {
			require.NoError(t, c.Run(c.Now()+10*ms))
			if served() != last {
				last, since = served(), c.Now()
			}
			longest = max(longest, c.Now()-since)
		}
		require.Less(t, longest, 8*timeout+clientTimeout, "timeout %v", timeout)
	}
}
