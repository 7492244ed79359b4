// Package mqview describes the contents of an mq.Machine for use in diagrams.
package mqview

import (
	"time"

	"quorumlab/internal/consensus/blob"
)

// State is the contents of a machine at one point in time. Each list is sorted by name.
type State struct {
	Now       time.Duration
	Exchanges []Exchange
	Queues    []Queue
	Logs      []Log
}

// Exchange describes an exchange and its bindings.
type Exchange struct {
	Name, Type string
	Bindings   []Binding
}

// Binding describes a route from an exchange to a queue, a log or another exchange.
type Binding struct {
	Pattern, To string
	ToExchange  bool
}

// Queue describes a queue and its messages, which are sorted by position.
type Queue struct {
	Name, DeadLetters string
	Messages          []Message
}

// Message is a message in a queue.
type Message struct {
	Place           uint64
	Body            blob.Span
	Deliveries      uint32
	Leased          bool
	Holder          uint64
	Since, Deadline time.Duration // start and expiry of the current lease
	// For a dead letter, DiedIn is the source queue, Reason is why the message was dead-lettered,
	// and DiedAt is its position in the source queue.
	DiedIn, Reason string
	DiedAt         uint64
}

// Log describes a log's partitions and consumer groups.
type Log struct {
	Name       string
	Partitions []Partition
	Groups     []Group
}

// Partition describes a partition that holds the offsets [Start, End). Body returns the body of a
// record, and is valid only until the machine next changes.
type Partition struct {
	Start, End uint64
	Body       func(offset uint64) []byte
}

// Group is a consumer group.
type Group struct {
	Name       string
	Generation uint64
	Owners     []uint64 // owner of each partition; zero if the group has no members
	Committed  []uint64 // committed offset for each partition
}
