package paxos_test

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/rsm"
	"quorumlab/sim"
)

var seeds = flag.Uint64("seeds", 0, "number of seeds for tests with random faults")

// seedsOf returns the number of seeds for a test with random faults: slow in the slow test tier,
// and usual otherwise. The -seeds flag overrides both.
func seedsOf(slow, usual uint64) uint64 {
	if *seeds != 0 {
		return *seeds
	}
	return testflags.Amount(usual, slow)
}

const (
	ms      = time.Millisecond
	oneWay  = ms          // network delay in tests that check exact latencies
	seconds = time.Second // one second of simulated time
)

// cluster is a simulated cluster of servers and clients. Invariants checks the servers after every
// event.
type cluster struct {
	*sim.World
	servers  []node.ID
	clients  []*client
	counters map[node.ID]*rsm.Counter
	checker  *paxos.Invariants
}

func newCluster(config sim.Config, n int) *cluster {
	return newClusterWith(config, n, func(*paxos.Config) {})
}

// newClusterWith is like newCluster, but applies change to each server's configuration.
func newClusterWith(config sim.Config, n int, change func(*paxos.Config)) *cluster {
	return newClusterOf(config, n, change, func(_ node.Env, s *paxos.Server) node.Handler { return s })
}

// newClusterOf is like newClusterWith, but also wraps each server in the handler that wrap returns.
func newClusterOf(config sim.Config, n int, change func(*paxos.Config),
	wrap func(node.Env, *paxos.Server) node.Handler) *cluster {
	c := &cluster{World: sim.New(config), counters: make(map[node.ID]*rsm.Counter), checker: paxos.NewInvariants()}
	c.Watch(func(id node.ID, h node.Handler) error {
		if s := unwrap(h); s != nil {
			return c.checker.Check(id, s)
		}
		return nil
	})
	for i := range n {
		c.servers = append(c.servers, node.ID(i+1))
	}
	for _, id := range c.servers {
		c.AddServer(func(env node.Env) node.Handler {
			c.counters[id] = rsm.NewCounter()
			settings := paxos.DefaultConfig(c.servers)
			change(&settings)
			return wrap(env, paxos.New(env, settings, c.counters[id]))
		})
	}
	return c
}

// addClient adds a client that issues count requests sequentially, starting at time start.
func (c *cluster) addClient(start time.Duration, count int, to node.ID) *client {
	k := &client{servers: c.servers, start: start, count: uint64(count), to: to}
	c.AddClient(func(env node.Env) node.Handler {
		k.env = env
		return k
	})
	c.clients = append(c.clients, k)
	return k
}

// server returns the server that runs on a machine, or nil.
func (c *cluster) server(id node.ID) *paxos.Server {
	return unwrap(c.Handler(id))
}

// unwrap returns the server in a handler, or nil for a client.
func unwrap(h node.Handler) *paxos.Server {
	switch h := h.(type) {
	case *paxos.Server:
		return h
	case corruptingServer:
		return h.Server
	}
	return nil
}

// marks counts how often each coverage point is reached.
type marks map[node.Mark]int

func (m marks) Observe(e *sim.Event) {
	if mark, ok := e.Note.(node.Mark); ok && e.Kind == sim.Noted {
		m[mark]++
	}
}

// client increments a counter repeatedly. It retries each request, on different servers, until the
// request succeeds.
type client struct {
	env     node.Env
	servers []node.ID
	start   time.Duration
	count   uint64
	to      node.ID

	sequence  uint64
	asked     time.Duration
	latencies []time.Duration
}

func (k *client) Start() { k.env.SetTimer(0, k.start) }

// clientTimeout is how long a client waits for a response before it retries.
const clientTimeout = 400 * ms

func (k *client) Timeout(node.Timer) {
	if k.sequence == 0 {
		k.next()
		return
	}
	k.to = k.servers[k.env.Rand().IntN(len(k.servers))]
	k.ask()
}

func (k *client) next() {
	if k.sequence++; k.sequence > k.count {
		k.env.StopTimer(0)
		return
	}
	k.asked = k.env.Now()
	k.ask()
}

func (k *client) ask() {
	k.env.Send(k.to, rsm.Request{Client: rsm.ClientID(k.env.ID()), Sequence: k.sequence, Command: rsm.Add(1)})
	k.env.SetTimer(0, clientTimeout)
}

func (k *client) Receive(from node.ID, m node.Message) {
	r := m.(rsm.Reply)
	switch {
	case r.Sequence != k.sequence:
	case r.Status == rsm.OK:
		k.latencies = append(k.latencies, k.env.Now()-k.asked)
		k.next()
	case from == k.to && r.Leader != 0 && r.Leader != from: // follow each redirect only once
		k.to = r.Leader
		k.ask()
	}
}

func (k *client) Synced(node.Sync, error) {}

func constantDelay() sim.Config {
	return sim.Config{Network: sim.Network{Latency: sim.Constant(oneWay)}}
}

// With a stable leader, a request takes four one-way delays: to the leader, to the acceptors, and
// back along both hops.
func TestStableLeaderRespondsInFourMessageDelays(t *testing.T) {
	for _, n := range []int{3, 4, 5, 7} {
		t.Run(fmt.Sprintf("%d servers", n), func(t *testing.T) {
			c := newCluster(constantDelay(), n)
			require.NoError(t, c.Run(seconds))
			k := c.addClient(0, 100, c.Leader())
			require.NoError(t, c.Run(2*seconds))
			require.Len(t, k.latencies, 100)
			for _, latency := range k.latencies {
				require.Equal(t, 4*oneWay, latency)
			}
		})
	}
}

// Phase 1 adds two one-way delays to the first request, and a pre-vote adds another two.
func TestPhase1AddsTwoMessageDelays(t *testing.T) {
	for _, n := range []int{3, 4, 5, 7} {
		t.Run(fmt.Sprintf("%d servers", n), func(t *testing.T) {
			for asks, first := range map[bool]time.Duration{false: 6 * oneWay, true: 8 * oneWay} {
				c := newClusterWith(constantDelay(), n, func(s *paxos.Config) { s.AskFirst = asks })
				k := c.addClient(0, 2, 1)
				require.NoError(t, c.Run(100*ms))
				require.Equal(t, []time.Duration{first, 4 * oneWay}, k.latencies)
			}
		})
	}
}

// messageCounts counts sent messages by type.
type messageCounts map[string]int

func (c messageCounts) Observe(e *sim.Event) {
	if e.Kind == sim.Sent {
		c[fmt.Sprintf("%T", e.Message)]++
	}
}

// A command costs n-1 Accepts and their responses, because the decision is piggybacked on later
// messages. A busy leader sends no heartbeats, and an idle leader exchanges one heartbeat and reply
// with each follower per interval.
func TestMessagesPerCommand(t *testing.T) {
	testflags.OnlySlow(t)
	for _, n := range []int{3, 4, 5, 7} {
		t.Run(fmt.Sprintf("%d servers", n), func(t *testing.T) {
			c := newCluster(constantDelay(), n)
			require.NoError(t, c.Run(seconds+10*ms)) // stop between two heartbeats, so that none is in flight
			messages := make(messageCounts)
			c.Observe(messages)
			k := c.addClient(0, 1000, c.Leader())
			for len(k.latencies) < 1000 {
				require.True(t, c.Step())
			}
			require.Equal(t, messageCounts{
				"rsm.Request":    1000,
				"rsm.Reply":      1000,
				"paxos.Accept":   1000 * (n - 1),
				"paxos.Accepted": 1000 * (n - 1),
			}, messages)
			require.NoError(t, c.Run(c.Now()+100*ms))
			clear(messages)
			require.NoError(t, c.Run(c.Now()+10*seconds))
			require.Equal(t, messageCounts{
				"paxos.Heartbeat":      200 * (n - 1),
				"paxos.HeartbeatReply": 200 * (n - 1),
			}, messages)
		})
	}
}

// With EagerCommit, a command costs n-1 additional messages, and the followers learn that it is
// chosen one message delay after the leader does.
func TestEagerCommit(t *testing.T) {
	const n = 5
	c := newClusterWith(constantDelay(), n, func(s *paxos.Config) { s.EagerCommit = true })
	require.NoError(t, c.Run(seconds))
	messages := make(messageCounts)
	c.Observe(messages)
	k := c.addClient(0, 1, c.Leader())
	require.NoError(t, c.Run(seconds+4*oneWay))
	require.Equal(t, []time.Duration{4 * oneWay}, k.latencies)
	for _, id := range c.servers {
		require.EqualValues(t, 1, c.server(id).Chosen())
	}
	require.Equal(t, n-1, messages["paxos.Decision"])
}

// The leader and the other servers write in parallel (Ongaro's dissertation §10.2.1).
func TestLeaderAndFollowersWriteInParallel(t *testing.T) {
	config := constantDelay()
	config.Disk.Sync = sim.Constant(3 * ms)
	c := newCluster(config, 3)
	require.NoError(t, c.Run(seconds))
	k := c.addClient(0, 10, c.Leader())
	require.NoError(t, c.Run(2*seconds))
	require.Len(t, k.latencies, 10)
	for _, latency := range k.latencies {
		require.Equal(t, 4*oneWay+3*ms, latency)
	}
}

// Concurrent requests from many clients share messages and writes.
func TestBatching(t *testing.T) {
	config := constantDelay()
	c := newCluster(config, 3)
	require.NoError(t, c.Run(seconds))
	messages := make(messageCounts)
	c.Observe(messages)
	for range 50 {
		c.addClient(0, 10, c.Leader())
	}
	require.NoError(t, c.Run(2*seconds))
	require.Equal(t, 10*2, messages["paxos.Accept"])
	require.Equal(t, 10*2, messages["paxos.Accepted"])
	require.Equal(t, 500, messages["rsm.Reply"])
}
