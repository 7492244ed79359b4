package experiment

import (
	"errors"
	"math"
	"time"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// protocol describes how to set up and drive a consensus protocol in an experiment.
type protocol struct {
	name string
	// server creates a server with heartbeats and timeouts effectively disabled, so that the
	// cluster sends no messages until a client issues a request.
	server func(env node.Env, c clusterConfig) node.Handler
	// lead is the message that makes a server the initial leader. It is nil if a client request is
	// enough to trigger an election.
	lead node.Message
	// request and response name the message types that the protocol uses to replicate commands.
	request, response string
}

// clusterConfig configures a cluster.
type clusterConfig struct {
	servers     []node.ID
	phase2      int // phase 2 quorum size; zero means a majority
	eagerCommit bool
}

var errNoResponse = errors.New("a request received no response")

// never is a timeout too long to expire in any experiment.
const never = 1000 * time.Hour

var raftProtocol = protocol{
	name: "raft",
	server: func(env node.Env, c clusterConfig) node.Handler {
		config := plainRaft(c.servers, never, 2*never)
		config.EagerCommit = c.eagerCommit
		config.SnapshotEntries = 0
		return raft.New(env, config, emptyMachine{})
	},
	lead:    raft.TimeoutNow{},
	request: raft.FaultTargets().Messages[node.Replicate], response: raft.FaultTargets().Messages[node.Replicated],
}

var paxosProtocol = protocol{
	name: "paxos",
	server: func(env node.Env, c clusterConfig) node.Handler {
		config := paxos.DefaultConfig(c.servers)
		config.LeaderTimeoutMin = never
		config.LeaderTimeoutMax = 2 * never
		config.HeartbeatInterval = never / 2
		config.KeepLeader, config.CheckQuorum = false, false
		config.EagerCommit = c.eagerCommit
		config.SnapshotSlots = 0
		if c.phase2 > 0 {
			config.Phase1Quorum, config.Phase2Quorum = len(c.servers)+1-c.phase2, c.phase2
		}
		return paxos.New(env, config, emptyMachine{})
	},
	request: paxos.FaultTargets().Messages[node.Replicate], response: paxos.FaultTargets().Messages[node.Replicated],
}

// protocolNamed returns the protocol with the given name, and whether it exists.
func protocolNamed(name string) (protocol, bool) {
	for _, p := range []protocol{raftProtocol, paxosProtocol} {
		if p.name == name {
			return p, true
		}
	}
	return protocol{}, false
}

// build returns a simulation containing an idle cluster of this protocol's servers.
func (p protocol) build(config sim.Config, c clusterConfig) *sim.World {
	w := sim.New(config)
	for range c.servers {
		w.AddServer(func(env node.Env) node.Handler { return p.server(env, c) })
	}
	return w
}

// closedLoopClient makes a server the leader and then sends it one command at a time, pausing after
// each response.
type closedLoopClient struct {
	env    node.Env
	server node.ID
	lead   node.Message
	settle time.Duration // delay before the first command
	pause  time.Duration
	count  int

	sentAt   time.Duration
	sequence uint64
	latency  []time.Duration // latency of each completed command
}

// Start implements node.Handler.
func (c *closedLoopClient) Start() {
	if c.lead != nil {
		c.env.Send(c.server, c.lead)
	}
	c.env.SetTimer(0, c.settle)
}

// Timeout implements node.Handler by sending the next command.
func (c *closedLoopClient) Timeout(node.Timer) {
	c.sequence++
	c.sentAt = c.env.Now()
	c.env.Send(c.server, rsm.Request{Client: 1, Sequence: c.sequence, Command: []byte{1}})
}

// Receive implements node.Handler.
func (c *closedLoopClient) Receive(_ node.ID, m node.Message) {
	reply, ok := m.(rsm.Reply)
	if !ok || reply.Status != rsm.OK || reply.Sequence != c.sequence {
		return
	}
	c.latency = append(c.latency, c.env.Now()-c.sentAt)
	if len(c.latency) < c.count {
		c.env.SetTimer(0, c.pause)
	}
}

// Synced implements node.Handler.
func (*closedLoopClient) Synced(node.Sync, error) {}

// run adds the client to w, runs the simulation until all commands have completed, and returns
// their latencies.
func (c *closedLoopClient) run(w *sim.World) ([]time.Duration, error) {
	w.AddClient(func(env node.Env) node.Handler { c.env = env; return c })
	for len(c.latency) < c.count {
		if !w.Step() || w.Now() > never/2 {
			return nil, errNoResponse
		}
	}
	return c.latency, nil
}

// allEqual returns the common value of the durations as a multiple of unit, or NaN if they are not
// all equal.
func allEqual(durations []time.Duration, unit time.Duration) float64 {
	for _, d := range durations {
		if d != durations[0] {
			return math.NaN()
		}
	}
	return float64(durations[0]) / float64(unit)
}
