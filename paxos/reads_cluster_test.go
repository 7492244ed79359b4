package paxos_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// reader repeatedly reads the counter from one server, one read at a time.
type reader struct {
	env       node.Env
	to        node.ID
	start     time.Duration
	asked     time.Duration
	sequence  uint64
	latencies []time.Duration
	values    []int64
	floor     func() int64 // returns the number of acknowledged increments
	least     int64        // acknowledged increments when the current read started
	stale     int          // number of reads that missed an acknowledged increment
}

func (c *cluster) addReader(start time.Duration, to node.ID) *reader {
	k := &reader{to: to, start: start, floor: c.acknowledged}
	c.AddClient(func(env node.Env) node.Handler {
		k.env = env
		return k
	})
	return k
}

func (k *reader) Start() { k.env.SetTimer(0, k.start) }

func (k *reader) Timeout(node.Timer) {
	k.sequence++
	k.asked, k.least = k.env.Now(), k.floor()
	k.env.Send(k.to, rsm.Request{
		Client: rsm.ClientID(k.env.ID()), Sequence: k.sequence, Command: rsm.ReadCounter(), ReadOnly: true,
	})
	k.env.SetTimer(0, 100*ms)
}

func (k *reader) Receive(_ node.ID, m node.Message) {
	r := m.(rsm.Reply)
	if r.Sequence != k.sequence || r.Status != rsm.OK {
		return
	}
	result, err := rsm.DecodeCounterResult(r.Result)
	if err != nil {
		panic(err)
	}
	if result.Value < k.least {
		k.stale++
	}
	k.latencies = append(k.latencies, k.env.Now()-k.asked)
	k.values = append(k.values, result.Value)
	k.env.SetTimer(0, ms/2)
}

// acknowledged returns the number of increments that have been acknowledged to clients.
func (c *cluster) acknowledged() (n int64) {
	for _, k := range c.clients {
		n += int64(len(k.latencies))
	}
	return n
}

func (k *reader) Synced(node.Sync, error) {}

// A read through the log costs as much as a write. A quorum read takes the same message delays
// but no disk write, and a lease read takes only the round trip to the leader.
func TestReadLatencyAndSyncsByMode(t *testing.T) {
	for mode, expected := range map[paxos.ReadMode]struct {
		latency time.Duration
		written bool
	}{
		paxos.ReadLog:    {4*oneWay + 3*ms, true},
		paxos.ReadQuorum: {4 * oneWay, false},
		paxos.ReadLease:  {2 * oneWay, false},
	} {
		config := constantDelay()
		config.Disk.Sync = sim.Constant(3 * ms)
		c := newClusterWith(config, 3, func(s *paxos.Config) { s.Reads = mode })
		c.addClient(0, 10, 1)
		require.NoError(t, c.Run(seconds))
		k := c.addReader(0, 1)
		syncs := c.Stats().Syncs
		require.NoError(t, c.Run(2*seconds))
		require.Greater(t, len(k.latencies), 100)
		for i, latency := range k.latencies {
			require.Equal(t, expected.latency, latency, "mode %d", mode)
			require.EqualValues(t, 10, k.values[i])
		}
		require.Equal(t, expected.written, c.Stats().Syncs > syncs)
	}
}

// staleReads isolates a leader whose clock drifts at the given rate, and returns the number of
// stale reads that it serves.
func staleReads(t *testing.T, mode paxos.ReadMode, bound, rate float64) int {
	const unjudged = -0.5 // below this drift rate, Invariants would end the run before a stale read occurs
	c := newClusterWith(constantDelay(), 3, func(s *paxos.Config) {
		s.Reads, s.ClockDriftBound, s.LeaderTimeoutMax = mode, bound, s.LeaderTimeoutMin
		s.CheckQuorum = false
	})
	if mode == paxos.ReadLease && rate < unjudged {
		c.Watch(func(node.ID, node.Handler) error { return nil })
	}
	c.addClient(0, 1, 1)
	require.NoError(t, c.Run(seconds))
	k := c.addReader(0, 1)
	c.Inject(sim.Schedule{
		sim.Partition{Span: sim.Between(seconds+100*ms, 3*seconds), Side: sim.Machine(1)},
		sim.ClockDrift{Span: sim.Between(seconds+50*ms, 3*seconds), Target: sim.Machine(1), Rate: rate},
	})
	c.addClient(270*ms, 1, 2) // a new leader has been elected by then
	require.NoError(t, c.Run(3*seconds))
	require.EqualValues(t, 2, c.acknowledged())
	return k.stale
}

// Lease reads are never stale if clock drift is within the configured bound, but can be stale
// beyond it.
func TestLeaseReadsRequireBoundedClockDrift(t *testing.T) {
	require.Zero(t, staleReads(t, paxos.ReadLease, 1.5, -0.25), "drift within the bound must not cause stale reads")
	require.Positive(t, staleReads(t, paxos.ReadLease, 1.5, -0.9), "drift beyond the bound must cause stale reads")
	require.Zero(t, staleReads(t, paxos.ReadQuorum, 1.5, -0.9), "quorum reads must not depend on clocks")
}

// After the leader crashes, its successor serves reads, and each read reflects every write that
// was acknowledged before the read started.
func TestNoStaleReadsAfterLeaderCrash(t *testing.T) {
	for _, mode := range []paxos.ReadMode{paxos.ReadQuorum, paxos.ReadLease} {
		for seed := range uint64(20) {
			c := newClusterWith(sim.Config{
				Seed: seed, Network: sim.Network{Latency: sim.Uniform(ms, 20*ms)},
			}, 3, func(s *paxos.Config) { s.Reads = mode })
			c.addClient(0, 1000, 1)
			require.NoError(t, c.Run(500*ms))
			c.Crash(c.Leader())
			readers := []*reader{c.addReader(0, 1), c.addReader(0, 2), c.addReader(0, 3)}
			require.NoError(t, c.Run(seconds))
			completed := 0
			for _, k := range readers {
				require.Zero(t, k.stale, "seed %d", seed)
				completed += len(k.values)
			}
			require.Positive(t, completed, "seed %d: the new leader must serve reads", seed)
		}
	}
}
