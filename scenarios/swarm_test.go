package scenarios_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/lab"
)

// In a swarm, the seed chooses the cluster, the clients and the mix of faults. More seeds try more:
//
//	go test ./scenarios -run TestSwarm -seeds 1000

// Every kind of fault, on a key-value store or a counter.
func TestSwarm(t *testing.T) {
	swarm(t, "swarm", 4, lab.Raft, lab.Paxos)
}

// Every kind of fault, on random queues, logs and exchanges.
func TestQueueSwarm(t *testing.T) {
	swarm(t, "queue-swarm", 4, lab.Raft, lab.Paxos)
}

// A log with in-sync replicas, as in Kafka, with random settings.
func TestInSyncSwarm(t *testing.T) {
	swarm(t, "insync-swarm", 4, lab.InSync)
}

// MQTT's three qualities of service.
func TestMQTTSwarm(t *testing.T) {
	swarm(t, "mqtt-swarm", 4, lab.MQTT)
}

// Several proposers compete for one value, in single-decree Paxos.
func TestDuels(t *testing.T) {
	swarm(t, "duels", 50, lab.Synod)
}

// Raft and Multi-Paxos choose one value too, if that is all they are asked for.
func TestDuelsOnALog(t *testing.T) {
	swarm(t, "duels", 1, lab.Raft, lab.Paxos)
}

// swarm runs a built-in scenario.
func swarm(t *testing.T, name string, seeds int, protocols ...lab.Protocol) {
	s, err := lab.ByName(name)
	require.NoError(t, err)
	s.Protocols = protocols
	s.Seeds = seeds
	lab.Test(t, s)
}
