package raft_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// cluster is a simulated cluster that Invariants checks, with clients that increment a counter.
type cluster struct {
	world   *sim.World
	checker *raft.Invariants
	servers []node.ID
	clients []*client
	retry   time.Duration // timeout after which a client retries with a random server
}

// newCluster creates n servers and the given number of clients, each of which issues its
// requests sequentially.
func newCluster(config sim.Config, n, clients, requests int) *cluster {
	return newClusterOf(config, n, raft.DefaultConfig(ids(n)), clients, requests)
}

// ids returns the IDs 1 to n.
func ids(n int) []node.ID {
	all := make([]node.ID, n)
	for i := range all {
		all[i] = node.ID(i + 1)
	}
	return all
}

// newClusterOf is like newCluster, but uses the given Raft settings.
func newClusterOf(config sim.Config, n int, settings raft.Config, clients, requests int) *cluster {
	return newWrappedCluster(config, n, settings, clients, requests, func(env node.Env) node.Env { return env })
}

// newWrappedCluster is like newClusterOf, but passes each server's environment through wrap.
func newWrappedCluster(config sim.Config, n int, settings raft.Config, clients, requests int, wrap func(node.Env) node.Env) *cluster {
	c := &cluster{world: sim.New(config), checker: raft.NewInvariants(), servers: ids(n), retry: 500 * time.Millisecond}
	c.world.Watch(func(id node.ID, h node.Handler) error {
		if s, ok := h.(*raft.Server); ok {
			return c.checker.Check(id, s)
		}
		return nil
	})
	for range n {
		c.world.AddServer(func(env node.Env) node.Handler {
			return raft.New(wrap(env), settings, &rsm.Counter{})
		})
	}
	for i := range clients {
		c.world.AddClient(func(env node.Env) node.Handler {
			k := &client{env: env, servers: c.servers, id: rsm.ClientID(i + 1), requests: requests, retry: c.retry}
			c.clients = append(c.clients, k)
			return k
		})
	}
	return c
}

// client increments the counter repeatedly, and retries each request until it succeeds.
type client struct {
	env      node.Env
	servers  []node.ID
	id       rsm.ClientID
	requests int // total number of requests to issue
	retry    time.Duration

	leader    node.ID
	sequence  uint64 // sequence number of the current request
	asked     time.Duration
	latencies []time.Duration
	answers   []int64 // the counter's value before each increment
}

const (
	retryTimer node.Timer = iota
	firstTimer
)

func (c *client) Start() {
	c.env.SetTimer(firstTimer, time.Second) // wait for the first election
}

func (c *client) Timeout(t node.Timer) {
	if t == firstTimer {
		c.next()
		return
	}
	c.leader = 0
	c.ask()
}

func (c *client) Synced(node.Sync, error) {}

func (c *client) next() {
	c.sequence++
	if len(c.answers) == c.requests {
		c.env.StopTimer(retryTimer)
		return
	}
	c.asked = c.env.Now()
	c.ask()
}

func (c *client) ask() {
	if c.leader == 0 {
		c.leader = c.servers[c.env.Rand().IntN(len(c.servers))]
	}
	c.env.Send(c.leader, rsm.Request{Client: c.id, Sequence: c.sequence, Command: rsm.Add(1)})
	c.env.SetTimer(retryTimer, c.retry)
}

func (c *client) Receive(_ node.ID, m node.Message) {
	r := m.(rsm.Reply)
	switch {
	case r.Sequence != c.sequence:
	case r.Status == rsm.NotLeader:
		c.leader = r.Leader
		c.env.SetTimer(retryTimer, 20*time.Millisecond)
		if c.leader != 0 {
			c.ask()
		}
	case r.Status == rsm.OK:
		result, err := rsm.DecodeCounterResult(r.Result)
		if err != nil {
			panic(err)
		}
		c.answers = append(c.answers, result.Value)
		c.latencies = append(c.latencies, c.env.Now()-c.asked)
		c.next()
	}
}

func (c *cluster) done() bool {
	return !slices.ContainsFunc(c.clients, func(k *client) bool { return len(k.answers) < k.requests })
}

// requireEachAddedOnce checks that every increment was applied exactly once, by requiring the
// counter values that the clients observed to be 0, 1, 2 and so on, with no gaps or duplicates.
func (c *cluster) requireEachAddedOnce(t *testing.T, seed uint64) {
	t.Helper()
	var answers []int64
	for _, k := range c.clients {
		require.IsIncreasing(t, k.answers, "seed %d", seed)
		answers = append(answers, k.answers...)
	}
	slices.Sort(answers)
	for i, before := range answers {
		require.Equal(t, int64(i), before, "seed %d: an increment was lost or applied twice", seed)
	}
}

// With a stable leader, a constant one-way delay and an instantaneous disk, a request takes
// exactly four message delays: to the leader, to the followers, and back along both hops.
func TestRequestTakesFourMessageDelays(t *testing.T) {
	const delay = 10 * time.Millisecond
	for _, n := range []int{3, 5, 7} {
		t.Run(fmt.Sprintf("n=%d", n), func(t *testing.T) {
			c := newCluster(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(delay)}}, n, 1, 50)
			require.NoError(t, c.world.Run(10*time.Second))
			require.True(t, c.done())
			for i, latency := range c.clients[0].latencies[1:] { // the first request also has to find the leader
				require.Equal(t, 4*delay, latency, "request %d", i+2)
			}
		})
	}
}

// A command costs one AppendEntries and one reply per follower, plus one more message per
// follower with EagerCommit. A busy leader sends no heartbeats, and an idle cluster sends only
// heartbeats and their replies.
func TestMessagesPerCommand(t *testing.T) {
	const requests = 100
	for _, n := range []int{3, 5} {
		for _, eager := range []bool{false, true} {
			t.Run(fmt.Sprintf("n=%d/eager=%t", n, eager), func(t *testing.T) {
				settings := raft.DefaultConfig(ids(n))
				settings.EagerCommit = eager
				c := newClusterOf(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}}, n, settings, 1, requests)
				counts := make(map[string]int)
				c.world.Observe(sim.ObserverFunc(func(e *sim.Event) {
					counts[fmt.Sprintf("%T", e.Message)]++
				}), sim.Sent)
				require.NoError(t, c.world.Run(time.Second))
				stepUntil := func(done func() bool) {
					for !done() {
						require.True(t, c.world.Step())
						require.Less(t, c.world.Now(), 10*time.Second)
					}
				}
				stepUntil(func() bool { return len(c.clients[0].answers) > 0 })
				clear(counts)
				stepUntil(c.done)
				want := map[string]int{
					"raft.AppendEntries":      (n - 1) * (requests - 1),
					"raft.AppendEntriesReply": (n - 1) * (requests - 1),
					"rsm.Request":             requests - 2, // the first two requests were sent before counting started
					"rsm.Reply":               requests - 1,
				}
				if eager {
					want["raft.Committed"] = (n - 1) * (requests - 1)
				}
				require.Equal(t, want, counts)

				require.NoError(t, c.world.Run(c.world.Now()+100*time.Millisecond))
				clear(counts)
				require.NoError(t, c.world.Run(c.world.Now()+time.Second))
				require.Equal(t, map[string]int{
					"raft.AppendEntries":      (n - 1) * 20,
					"raft.AppendEntriesReply": (n - 1) * 20,
				}, counts)
			})
		}
	}
}

// In addition to the client's request and reply, a read costs one round of messages with
// ReadLog or ReadIndex, and no messages with ReadLease.
func TestMessagesPerRead(t *testing.T) {
	const n, reads = 3, 50
	for _, test := range []struct {
		mode   raft.ReadMode
		rounds int
	}{{raft.ReadLog, reads}, {raft.ReadIndex, reads}, {raft.ReadLease, 0}} {
		settings := raft.DefaultConfig(ids(n))
		settings.Reads = test.mode
		settings.ElectionTimeoutMin, settings.ElectionTimeoutMax = time.Minute, 2*time.Minute // keep heartbeats out of the count
		settings.HeartbeatInterval = 10 * time.Second
		c := newClusterOf(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}}, n, settings, 0, 0)
		for c.world.Leader() == 0 {
			require.True(t, c.world.Step())
		}
		require.NoError(t, c.world.Run(c.world.Now()+11*time.Second)) // wait for a heartbeat to start the lease
		leader := c.world.Leader()
		var k *readClient
		c.world.AddClient(func(env node.Env) node.Handler {
			k = &readClient{env: env, leader: leader, reads: reads}
			return k
		})
		before := c.world.Stats().MessagesSent
		require.NoError(t, c.world.Run(c.world.Now()+time.Second))
		require.Equal(t, reads, k.answered)
		require.Equal(t, 2*reads+2*(n-1)*test.rounds, c.world.Stats().MessagesSent-before)
	}
}

// readClient issues a fixed number of reads, one at a time.
type readClient struct {
	env             node.Env
	leader          node.ID
	reads, answered int
}

func (k *readClient) Start() {
	k.env.Send(k.leader, rsm.Request{Client: 1, Sequence: uint64(k.answered + 1), Command: rsm.ReadCounter(), ReadOnly: true})
}

func (k *readClient) Receive(_ node.ID, m node.Message) {
	if m.(rsm.Reply).Status != rsm.OK {
		panic("refused")
	}
	if k.answered++; k.answered < k.reads {
		k.Start()
	}
}

func (k *readClient) Timeout(node.Timer)      {}
func (k *readClient) Synced(node.Sync, error) {}

// A membership change must end even if every heartbeat is replaced by the messages for a read. It
// succeeds if the new server starts late, and is abandoned if that server never starts.
func TestMembershipChangeEndsWhileClientsOnlyRead(t *testing.T) {
	for starts, want := range map[bool]rsm.Status{true: rsm.OK, false: rsm.Refused} {
		settings := raft.DefaultConfig(ids(3))
		settings.Reads = raft.ReadIndex
		c := newClusterOf(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(5 * time.Millisecond)}}, 4, settings, 0, 0)
		c.world.Crash(4)
		require.NoError(t, c.world.Run(time.Second))
		if starts {
			c.world.At(1400*time.Millisecond, func() { c.world.Restart(4) })
		}
		k := &readingAdmin{readClient: readClient{leader: c.world.Leader(), reads: 1 << 30}}
		c.world.AddClient(func(env node.Env) node.Handler {
			k.env = env
			return k
		})
		require.NoError(t, c.world.Run(5*time.Second))
		require.Equal(t, []rsm.Status{want}, k.results)
	}
}

// readingAdmin requests a change to four servers, and then reads continuously.
type readingAdmin struct {
	readClient
	results []rsm.Status
}

func (k *readingAdmin) Start() {
	k.env.Send(k.leader, rsm.ChangeMembership{ID: 1, Servers: ids(4)})
	k.readClient.Start()
}

func (k *readingAdmin) Receive(from node.ID, m node.Message) {
	if reply, ok := m.(rsm.AdminReply); ok {
		k.results = append(k.results, reply.Status)
		return
	}
	k.readClient.Receive(from, m)
}

// If the leader and its followers write in parallel, a command waits for one disk write
// instead of two (dissertation §10.2.1).
func TestLeaderWritesInParallel(t *testing.T) {
	const delay, write = 10 * time.Millisecond, 7 * time.Millisecond
	for _, parallel := range []bool{true, false} {
		settings := raft.DefaultConfig(ids(3))
		settings.ParallelWrite = parallel
		c := newClusterOf(sim.Config{
			Seed:    1,
			Network: sim.Network{Latency: sim.Constant(delay)},
			Disk:    sim.DiskTiming{Sync: sim.Constant(write)},
		}, 3, settings, 1, 20)
		require.NoError(t, c.world.Run(10*time.Second))
		require.True(t, c.done())
		want := 4*delay + 2*write
		if parallel {
			want = 4*delay + write
		}
		for _, latency := range c.clients[0].latencies[1:] {
			require.Equal(t, want, latency)
		}
	}
}

// BenchmarkCommit measures the CPU time and allocations of one committed command,
// including the simulator and the clients.
func BenchmarkCommit(b *testing.B) {
	for _, n := range []int{3, 5} {
		for _, outstanding := range []int{1, 16} {
			for _, judged := range []bool{false, true} {
				b.Run(fmt.Sprintf("servers=%d/outstanding=%d/judged=%t", n, outstanding, judged), func(b *testing.B) {
					config := sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}}
					c := newCluster(config, n, outstanding, 1<<30)
					if !judged {
						c.world.Watch(nil)
					}
					require.NoError(b, c.world.Run(2*time.Second))
					answered := func() (sum int) {
						for _, k := range c.clients {
							sum += len(k.answers)
						}
						return sum
					}
					b.ReportAllocs()
					b.ResetTimer()
					for goal := answered() + b.N; answered() < goal; {
						c.world.Step()
					}
				})
			}
		}
	}
}
