package insync

import (
	"time"

	"quorumlab/node"
)

// Config configures a partition. All of its brokers and its controller must use the same Config.
type Config struct {
	Brokers    []node.ID
	Controller node.ID
	// MinInSync is the minimum number of in-sync replicas, including the leader, required to accept
	// a record with AcksAll. It corresponds to min.insync.replicas in Kafka.
	MinInSync int
	// Unclean allows an out-of-sync replica to become leader if no in-sync replica is alive. It
	// corresponds to unclean.leader.election.enable in Kafka.
	Unclean bool
	// Flush makes a record count as stored only once it has been synced to disk, like
	// flush.messages=1 in Kafka. By default, Kafka relies on replication for durability instead.
	Flush bool
	// Retain is the minimum number of records to keep. If zero, all records are kept.
	Retain int
	// FetchInterval is how often a follower that has caught up polls the leader for new records.
	FetchInterval time.Duration
	// LongPoll makes the leader hold a Fetch or Poll request until it has records to return, as
	// Kafka does (replica.fetch.wait.max.ms and fetch.max.wait.ms). It also raises the limit on the
	// number of records per response.
	LongPoll bool
	// MaxLag is how long a follower may lag behind the leader before it is removed from the ISR. It
	// corresponds to replica.lag.time.max.ms in Kafka.
	MaxLag time.Duration
	// Brokers send a heartbeat to the controller every HeartbeatInterval. The controller considers
	// a broker dead if it receives no heartbeat for SessionTimeout.
	HeartbeatInterval time.Duration
	SessionTimeout    time.Duration
}

// DefaultConfig returns a configuration with the same proportions as Kafka's defaults. All
// durations are about a hundred times shorter, so that a run of a few seconds shows behaviour that
// would otherwise take minutes.
func DefaultConfig(brokers []node.ID, controller node.ID) Config {
	return Config{
		Brokers: brokers, Controller: controller, MinInSync: 1,
		FetchInterval: 5 * time.Millisecond, MaxLag: 300 * time.Millisecond,
		HeartbeatInterval: 20 * time.Millisecond, SessionTimeout: 90 * time.Millisecond,
	}
}

// Timers used by the brokers and the controller.
const (
	// HeartbeatTimer makes a broker send a heartbeat. On the leader, it also triggers a check of
	// which replicas are in sync.
	HeartbeatTimer node.Timer = iota
	// FetchTimer makes a follower send its next fetch.
	FetchTimer
	// SessionTimer makes the controller check for brokers whose sessions have expired.
	SessionTimer
)
