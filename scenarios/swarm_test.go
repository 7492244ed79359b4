package scenarios_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/lab"
)

// In a swarm test, the seed determines the cluster, the clients and the mix of faults. To cover
// more combinations, run more seeds:
//
//	go test ./scenarios -run TestSwarm -seeds 1000

// TestSwarm injects all kinds of faults into a key-value store or a counter.
func TestSwarm(t *testing.T) {
	swarm(t, "swarm", 4, lab.Raft, lab.Paxos)
}

// TestQueueSwarm injects all kinds of faults into randomly configured queues, logs and exchanges.
func TestQueueSwarm(t *testing.T) {
	swarm(t, "queue-swarm", 4, lab.Raft, lab.Paxos)
}

// TestInSyncSwarm tests a Kafka-style log with in-sync replicas under random settings.
func TestInSyncSwarm(t *testing.T) {
	swarm(t, "insync-swarm", 4, lab.InSync)
}

// TestMQTTSwarm tests MQTT's three QoS levels.
func TestMQTTSwarm(t *testing.T) {
	swarm(t, "mqtt-swarm", 4, lab.MQTT)
}

// TestDuels has multiple proposers compete to choose a value in single-decree Paxos.
func TestDuels(t *testing.T) {
	swarm(t, "duels", 50, lab.Synod)
}

// TestDuelsOnALog checks that Raft and Multi-Paxos can also be used to choose a single value.
func TestDuelsOnALog(t *testing.T) {
	swarm(t, "duels", 1, lab.Raft, lab.Paxos)
}

// swarm runs the named built-in scenario on the given protocols.
func swarm(t *testing.T, name string, seeds int, protocols ...lab.Protocol) {
	s, err := lab.ByName(name)
	require.NoError(t, err)
	s.Protocols = protocols
	s.Seeds = seeds
	lab.Test(t, s)
}
