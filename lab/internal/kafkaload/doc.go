// Package kafkaload implements the clients of the kafka-swarm scenario, and two checks of the state
// machine behind the Kafka protocol (internal/queue/topics).
//
// The first check compares the response to every command with a naive reference implementation
// (reference*.go). Only this check covers the walker, which sends random commands, and the clients
// of a compacted topic (table.go).
//
// The second check runs promise.Kafka on the history of the other clients. Producers write to the
// "in" topic, a consumer group copies it to the "out" topic in transactions, and a reader consumes
// both. A record that is committed to "in" is recorded as sent to both topics, so the check passes
// only if each record is copied exactly once.
package kafkaload
