package etcdraft

import (
	"time"

	"go.etcd.io/raft/v3"

	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios"
)

// Config lists the servers and sets how they behave.
type Config struct {
	Servers []node.ID // the members of the cluster
	// Tick is the unit of time of etcd's raft. An election timeout lasts from
	// ElectionTicks to twice as many ticks.
	Tick           time.Duration
	ElectionTicks  int
	HeartbeatTicks int
	// SnapshotEntries is the number of entries after which a server takes a snapshot.
	// SnapshotKeep is the number of entries before it that are kept for followers that
	// are behind.
	SnapshotEntries uint64
	SnapshotKeep    uint64
	// Batching proposes requests that arrive at the same instant together, like
	// raft.Config.Batching.
	Batching bool
	// ReadIndex answers reads without the log: the leader first asks a quorum whether
	// it is still the leader.
	ReadIndex bool
}

// DefaultConfig uses similar times as package raft.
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

// Protocol returns etcd-io/raft as a protocol for package lab.
func Protocol() scenarios.Protocol {
	return scenarios.Protocol{
		Name:   "etcd-raft",
		Family: "etcd-io/raft",
		Title:  "etcd-io/raft " + Version,
		Server: func(servers []node.ID, machine func() rsm.StateMachine, settings scenarios.Settings) node.Factory {
			config := DefaultConfig(servers)
			if every := uint64(settings.SnapshotEvery); every > 0 {
				config.SnapshotEntries, config.SnapshotKeep = every, every/4
			}
			config.ReadIndex = settings.Reads == scenarios.ReadQuorum || settings.Reads == scenarios.ReadLease
			return func(env node.Env) node.Handler { return New(env, config, machine()) }
		},
	}
}

// library returns the configuration of the library.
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
