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

// protocol is a protocol to measure.
type protocol struct {
	name string
	// server returns a server of a cluster that is silent until a client sends a request: no
	// heartbeats and no timeouts.
	server func(env node.Env, c clusterConfig) node.Handler
	// lead is a message that makes a server the first leader. It is nil if a request does that.
	lead node.Message
	// The message types with which a leader replicates commands, and of their answers.
	request, response string
}

// clusterConfig configures a cluster.
type clusterConfig struct {
	servers     []node.ID
	phase2      int // quorum; zero is a majority
	eagerCommit bool
}

var errNoResponse = errors.New("a request is not answered")

// never is longer than any run of an experiment.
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

// protocolNamed finds a protocol.
func protocolNamed(name string) (protocol, bool) {
	for _, p := range []protocol{raftProtocol, paxosProtocol} {
		if p.name == name {
			return p, true
		}
	}
	return protocol{}, false
}

// build returns a world with a silent cluster.
func (p protocol) build(config sim.Config, c clusterConfig) *sim.World {
	w := sim.New(config)
	for range c.servers {
		w.AddServer(func(env node.Env) node.Handler { return p.server(env, c) })
	}
	return w
}

// closedLoopClient is a client that makes a server the leader, and then sends it one command at a time. It
// pauses after each answer.
type closedLoopClient struct {
	env    node.Env
	server node.ID
	lead   node.Message
	settle time.Duration // before the first command
	pause  time.Duration
	count  int

	sentAt   time.Duration
	sequence uint64
	latency  []time.Duration // of answered commands
}

// Start implements node.Handler.
func (c *closedLoopClient) Start() {
	if c.lead != nil {
		c.env.Send(c.server, c.lead)
	}
	c.env.SetTimer(0, c.settle)
}

// Timeout implements node.Handler: it is time for the next command.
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

// sendRequest adds an asker to a world, runs it, and returns the latency of each command.
func (c *closedLoopClient) run(w *sim.World) ([]time.Duration, error) {
	w.AddClient(func(env node.Env) node.Handler { c.env = env; return c })
	for len(c.latency) < c.count {
		if !w.Step() || w.Now() > never/2 {
			return nil, errNoResponse
		}
	}
	return c.latency, nil
}

// allEqual returns the common value of all durations, in the given unit, or not a number if they
// differ.
func allEqual(durations []time.Duration, unit time.Duration) float64 {
	for _, d := range durations {
		if d != durations[0] {
			return math.NaN()
		}
	}
	return float64(durations[0]) / float64(unit)
}
