// Package kafka implements a Kafka protocol server for the replicated queue in package mq. See
// docs/server/kafka.md for the supported features and the differences from Apache Kafka.
//
//	s := &kafka.Server{Queue: queue}
//	err := s.Serve(listener)
//
// # Requests
//
// Each request type is handled in a file named after it, and requests.go lists the supported
// versions. The handlers only translate between protocols: topics, consumer groups and transactions
// all live in the replicated state machine, so any server can handle any request. Metadata and
// FindCoordinator direct clients to the consensus leader, because that saves a network hop and all
// servers agree on the choice (see brokers.go).
//
// # Connections
//
// Each connection has one goroutine that reads requests and another that responds to them in order.
// As in Kafka, a request does not start until the previous request has completed. The exception is
// Produce requests, which are pipelined so that they can share a disk sync.
//
// # Compaction
//
// The leader compacts topics in a background goroutine that acts as a client of the state machine
// (see compaction.go).
//
// # Reads
//
// The leader serves Fetch requests from its local state, which is safe because committed batches
// never change. All other reads go through the replicated log and are linearizable, as does any
// Fetch that would fail locally.
package kafka
