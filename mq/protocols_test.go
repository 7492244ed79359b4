package mq_test

import (
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// protocol replicates a state machine on three servers. These tests avoid importing package lab,
// because export_test.go would force the go command to compile a second copy of it.
type protocol struct {
	name string
	// servers returns a factory for servers that take a snapshot every snapshotEvery commands.
	// If snapshotEvery is zero, they use the protocol's default.
	servers func(machine func() rsm.StateMachine, snapshotEvery int) node.Factory
}

var protocols = []protocol{{"raft", raftServers}, {"paxos", paxosServers}}

// chunkBytes is small, so that transferring a snapshot requires multiple messages.
const chunkBytes = 256

func raftServers(machine func() rsm.StateMachine, snapshotEvery int) node.Factory {
	config := raft.DefaultConfig([]node.ID{1, 2, 3})
	if snapshotEvery > 0 {
		config.SnapshotEntries = snapshotEvery
		config.SnapshotKeep = snapshotEvery / 4
		config.SnapshotChunkBytes = chunkBytes
	}
	return func(env node.Env) node.Handler { return raft.New(env, config, machine()) }
}

func paxosServers(machine func() rsm.StateMachine, snapshotEvery int) node.Factory {
	config := paxos.DefaultConfig([]node.ID{1, 2, 3})
	if snapshotEvery > 0 {
		config.SnapshotSlots = snapshotEvery
		config.SnapshotKeep = snapshotEvery / 4
		config.SnapshotChunkBytes = chunkBytes
	}
	return func(env node.Env) node.Handler { return paxos.New(env, config, machine()) }
}
