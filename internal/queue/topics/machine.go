package topics

import (
	"reflect"
	"time"
)

// These limits prevent clients from exhausting the servers' memory.
const (
	MaxBatchBytes   = 16 << 20 // upper limit for max.message.bytes
	MaxPartitions   = 10_000   // across all topics
	maxGroups       = 100_000
	maxMembers      = 1000 // per group
	maxTransactions = 100_000
	maxProducers    = 10_000 // tracked per partition
	maxIDBytes      = 1024   // length of a group ID or transactional ID

	maxGroupsInTransaction = 1000
)

// Env is the interface through which a [Machine] reads the time and notifies its host.
type Env interface {
	// Now returns the replicated time, which is the same on every server when it applies a given
	// command.
	Now() time.Duration
	// Changed is called with a key from TopicWatch or GroupWatch when that topic or group changes.
	Changed(watch string)
	// Deleted is called when a topic has been deleted.
	Deleted(topic string)
}

// TopicWatch returns the key that is passed to Env.Changed when a topic receives records or is
// deleted. The key is not valid UTF-8, so it cannot collide with a queue name.
func TopicWatch(topic string) string { return "\xfdt" + topic }

// GroupWatch returns the key that is passed to Env.Changed when a group's pending joins or syncs
// may have completed.
func GroupWatch(group string) string { return "\xfdg" + group }

// Machine is the state machine for Kafka topics, groups and transactions. The zero value is ready
// to use once Env is set.
type Machine struct {
	Env Env
	state

	// due is a lower bound on the next deadline. It is only an optimisation, so it is not included
	// in snapshots.
	due time.Duration
}

// state is the replicated state that is stored in a snapshot, excluding the record batches.
type state struct {
	Topics       sorted[*topic]
	Groups       sorted[*group]
	Transactions sorted[*transaction]

	// Counter is used to generate member IDs and topic IDs, and to order offset commits.
	Counter int64
	// LastProducer is the highest producer ID issued so far.
	LastProducer int64
	// LastAtDeletion is the highest producer ID that had been issued when a topic was last deleted.
	// A new partition accepts any initial sequence number from such a producer; see addPartitions.
	LastAtDeletion int64
	// Origin is the Unix time, in milliseconds, at which the replicated time was zero.
	Origin int64

	Upgraded bool `topics:"added"` // see Upgrade
}

func init() { register(reflect.TypeFor[state]()) }

// Apply applies an encoded command and appends the encoded response to b. It returns nil if the
// command is malformed.
func (m *Machine) Apply(b, encoded []byte) []byte {
	command := Decode(encoded)
	if command == nil {
		return nil
	}
	k, _ := kindOfEncoded(encoded)
	response := k.apply(m, command)
	return formatOfEncoded(encoded).appendValue(b, reflect.ValueOf(response))
}

// Unused reports whether the machine is still in its initial state.
func (m *Machine) Unused() bool {
	if m.Upgraded || len(m.Topics) > 0 || len(m.Groups) > 0 || len(m.Transactions) > 0 {
		return false
	}
	return m.Counter == 0 && m.LastProducer == 0 && m.LastAtDeletion == 0 && m.Origin == 0
}
