package etcdraft

import (
	"time"

	"go.etcd.io/raft/v3"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Config specifies the cluster membership and the server options.
type Config struct {
	Servers []node.ID // cluster members
	// Tick is the interval of etcd's logical clock. Election timeouts are randomised between
	// ElectionTicks and twice that number of ticks.
	Tick           time.Duration
	ElectionTicks  int
	HeartbeatTicks int
	// SnapshotEntries is the number of applied entries between snapshots. SnapshotKeep is the
	// number of entries that are retained before a snapshot, so that lagging followers can catch
	// up.
	SnapshotEntries uint64
	SnapshotKeep    uint64
	// Batching combines requests that arrive at the same time into one proposal, like
	// raft.Config.Batching.
	Batching bool
	// ReadIndex serves reads without appending them to the log. The leader first confirms its
	// leadership with a quorum.
	ReadIndex bool
}

// DefaultConfig returns a configuration whose timeouts are similar to the defaults of package raft.
func DefaultConfig(servers []node.ID) Config {
	return Config{
		Servers:         servers,
		Tick:            15 * time.Millisecond,
		ElectionTicks:   10,
		HeartbeatTicks:  3,
		SnapshotEntries: 100_000,
		SnapshotKeep:    10_000,
		Batching:        true,
	}
}

// Protocol returns a protocol that lets package lab run etcd-io/raft.
func Protocol() lab.Protocol {
	return lab.Protocol{
		Name:   "etcd-raft",
		Family: "etcd-io/raft",
		Title:  "etcd-io/raft " + Version,
		Server: func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
			config := DefaultConfig(servers)
			if every := uint64(settings.SnapshotEvery); every > 0 {
				config.SnapshotEntries, config.SnapshotKeep = every, every/4
			}
			if keep := settings.SnapshotKeep; keep != 0 {
				config.SnapshotKeep = uint64(max(keep, 0))
			}
			config.ReadIndex = settings.Reads == lab.ReadQuorum || settings.Reads == lab.ReadLease
			return func(env node.Env) node.Handler { return New(env, config, machine()) }
		},
	}
}

// library converts c to the configuration type of etcd-io/raft.
func (c Config) library(id node.ID, storage raft.Storage, applied uint64) *raft.Config {
	return &raft.Config{
		ID:                        uint64(id),
		ElectionTick:              c.ElectionTicks,
		HeartbeatTick:             c.HeartbeatTicks,
		Storage:                   storage,
		Applied:                   applied,
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             1 << 20,
		MaxInflightMsgs:           256,
		CheckQuorum:               true,
		PreVote:                   true,
		ReadOnlyOption:            raft.ReadOnlySafe,
		DisableProposalForwarding: true,
		Logger:                    silentLogger{},
	}
}
