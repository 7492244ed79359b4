// Package kafka lets Kafka's clients use the replicated queue of package mq. docs/server/kafka.md lists
// what works and what differs.
//
//	s := &kafka.Server{Queue: queue}
//	err := s.Serve(listener)
//
// # Requests
//
// Each request has a file with its name; requests.go lists them with their versions. They only
// translate: topics, groups and transactions are in the replicated state machine. So every server
// accepts every request. Metadata and FindCoordinator name the leader of the consensus protocol,
// because that saves a step, and all servers agree on it (brokers.go).
//
// # Connections
//
// One goroutine reads requests, and another answers them in order. As in Kafka, a request begins
// when the previous one is done. Only Produce requests overlap, so that they share a sync.
//
// # Compaction
//
// The leader compacts topics in a goroutine of its own, as a client of the state machine (compaction.go).
//
// # Reads
//
// The leader answers Fetch from its own state, because committed batches never change. All other
// reads go through the log, and so does a Fetch that would fail. They are linearizable.
package kafka
