package broker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// protocol replicates the commands.
type protocol interface {
	node.Handler
	node.Leader
	node.DisconnectHandler
	node.DamageReporter
	Leader() node.ID // as far as this server knows
	TakeSnapshot()
	SnapshotState() (length, received int)
}

// maxCommandBytes is the longest command that the protocols accept. It holds a batch of
// maxBatchBytes and one more command.
const maxCommandBytes = maxBatchBytes + mq.MaxMessageBytes + mq.MaxPropertyBytes + 1<<20

// snapshotBytes is the length of the commands after which a server takes a snapshot.
const snapshotBytes = 2 << 20

// The log that a server keeps for followers that are behind has at most keptCommands, and one part in
// logDivisor of its memory.
const (
	keptCommands  = 50_000
	logDivisor    = 8
	defaultMemory = 1 << 30
)

// snapshotFileBytes is the usual length of the files of a snapshot, and of its chunks.
const snapshotFileBytes = 1 << 20

// A server that hears nothing from the leader for a time between these two replaces it. A
// busy disk or a long message can easily silence a leader for longer than the protocols'
// default. The end of the leader's process is noticed at once, because its connections close.
const (
	minLeaderTimeout = time.Second
	maxLeaderTimeout = 2 * time.Second
)

// quorumTimeout is how long a leader stays without answers from a majority. Followers answer when
// their disks hold what they got, which may be several of the longest messages.
const quorumTimeout = 6 * time.Second

// thriftyDelay is how long Raft's leader waits for the fastest majority before it sends the entries
// to all. It is a few times as long as a commit on a fast disk.
const thriftyDelay = 2 * time.Millisecond

// electionTimer expires when a server has not heard from the leader, in both protocols.
const electionTimer = raft.ElectionTimer

var _ = [1]int{paxos.LeaderTimer - electionTimer: 0} // they are equal

// protocolConfig has the settings that differ between clusters.
type protocolConfig struct {
	servers   []node.ID
	cluster   string
	logBytes  int
	heartbeat time.Duration // zero means the protocol's default
}

// protocols make a server of a cluster.
var protocols = map[string]func(env node.Env, p protocolConfig, machine rsm.StateMachine) protocol{
	"raft": func(env node.Env, p protocolConfig, machine rsm.StateMachine) protocol {
		c := raft.DefaultConfig(p.servers)
		c.Cluster = p.cluster
		c.HeartbeatInterval = cmp.Or(p.heartbeat, c.HeartbeatInterval)
		c.MaxCommandBytes = maxCommandBytes
		c.SnapshotBytes = snapshotBytes
		c.CandidateTimeoutMin, c.CandidateTimeoutMax = c.ElectionTimeoutMin, c.ElectionTimeoutMax
		c.CandidateBackoff = true // otherwise no vote arrives in time if the disks are slow
		c.ElectionTimeoutMin, c.ElectionTimeoutMax = minLeaderTimeout, maxLeaderTimeout
		c.QuorumTimeout, c.ThriftyDelay = quorumTimeout, thriftyDelay
		c.SnapshotFileBytes = snapshotFileBytes
		c.SnapshotChunkBytes = snapshotFileBytes
		c.MaxLogBytes = p.logBytes
		c.SnapshotKeep = keptCommands
		return raft.New(env, c, machine)
	},
	"paxos": func(env node.Env, p protocolConfig, machine rsm.StateMachine) protocol {
		c := paxos.DefaultConfig(p.servers)
		c.Cluster = p.cluster
		c.HeartbeatInterval = cmp.Or(p.heartbeat, c.HeartbeatInterval)
		c.MaxCommandBytes = maxCommandBytes
		c.SnapshotBytes = snapshotBytes
		c.LeaderTimeoutMin, c.LeaderTimeoutMax = minLeaderTimeout, maxLeaderTimeout
		c.QuorumTimeout = quorumTimeout
		c.SnapshotFileBytes = snapshotFileBytes
		c.SnapshotChunkBytes = snapshotFileBytes
		c.MaxLogBytes = p.logBytes
		c.SnapshotKeep = keptCommands
		return paxos.New(env, c, machine)
	},
}

// voteFiles are the files in which the protocols keep their votes.
var voteFiles = map[string]string{"raft": "raft-vote", "paxos": "paxos-promise"}

// members returns the servers of the current configurations, some of them twice.
func (m *member) members() (members []node.ID) {
	switch p := m.protocol.(type) {
	case *raft.Server:
		members = slices.Concat(p.Configuration().Voters, p.Configuration().Old)
	case *paxos.Server:
		for _, membership := range p.Memberships() {
			members = append(members, membership.Servers...)
		}
	}
	return members
}

// Protocols returns the values for Config.Protocol.
func Protocols() []string { return slices.Sorted(maps.Keys(protocols)) }

func newProtocol(c Config) (func(node.Env, rsm.StateMachine) protocol, error) {
	create, ok := protocols[c.Protocol]
	if !ok {
		return nil, fmt.Errorf("unknown protocol %q: choose %s", c.Protocol, strings.Join(Protocols(), " or "))
	}
	if c.Heartbeat < 0 || c.Heartbeat > minLeaderTimeout/2 {
		return nil, fmt.Errorf("the field Heartbeat is %v; want at most %v, or 0 for the default", c.Heartbeat, minLeaderTimeout/2)
	}
	p := protocolConfig{
		servers:   c.Members,
		cluster:   c.Cluster,
		logBytes:  int(min(cmp.Or(c.Memory, defaultMemory)/logDivisor, 1<<30)),
		heartbeat: c.Heartbeat,
	}
	if p.servers == nil {
		p.servers = slices.Sorted(maps.Keys(c.Peers))
	}
	return func(env node.Env, machine rsm.StateMachine) protocol { return create(env, p, machine) }, nil
}
