package topics

import (
	"reflect"
	"time"
)

// Limits keep clients from filling the memory of all servers.
const (
	MaxBatchBytes   = 16 << 20 // the highest max.message.bytes
	MaxPartitions   = 10_000   // of all topics together
	maxGroups       = 100_000
	maxMembers      = 1000 // of a group
	maxTransactions = 100_000
	maxProducers    = 10_000 // that a partition remembers
	maxIDBytes      = 1024   // of a group or a transactional ID

	maxGroupsInTransaction = 1000
)

// Env is what surrounds a [Machine].
type Env interface {
	// Now returns the replicated time. It is the same on all servers when they apply the same command.
	Now() time.Duration
	// Changed is called with a name from TopicWatch or GroupWatch.
	Changed(watch string)
	// Deleted is called when a topic has been deleted.
	Deleted(topic string)
}

// TopicWatch returns the name that changes when a topic gains records or is deleted. No queue has
// it, because it isn't UTF-8.
func TopicWatch(topic string) string { return "\xfdt" + topic }

// GroupWatch returns the name that changes when members of a group may have stopped waiting.
func GroupWatch(group string) string { return "\xfdg" + group }

// Machine is the state machine. With an Env, the zero value is ready to use.
type Machine struct {
	Env Env
	state

	// due is a time before which nothing expires. It only saves work, so a snapshot leaves it out.
	due time.Duration
}

// state is what a snapshot contains, apart from the batches.
type state struct {
	Topics       sorted[*topic]
	Groups       sorted[*group]
	Transactions sorted[*transaction]

	// Counter numbers the members of groups, the commits of offsets and the IDs of topics.
	Counter int64
	// LastProducer is the highest producer ID so far.
	LastProducer int64
	// LastAtDeletion is what LastProducer was when a topic was last deleted. See addPartitions.
	LastAtDeletion int64
	// Origin is the Unix time, in milliseconds, at which the replicated time was zero.
	Origin int64

	Upgraded bool `topics:"added"` // see Upgrade
}

func init() { register(reflect.TypeFor[state]()) }

// Apply applies an encoded command and appends the answer to b. It returns nil if the command is
// malformed.
func (m *Machine) Apply(b, encoded []byte) []byte {
	command := Decode(encoded)
	if command == nil {
		return nil
	}
	k, _ := kindOfEncoded(encoded)
	response := k.apply(m, command)
	return formatOfEncoded(encoded).appendValue(b, reflect.ValueOf(response))
}

// Unused reports whether the state is as in the beginning.
func (m *Machine) Unused() bool {
	if m.Upgraded || len(m.Topics) > 0 || len(m.Groups) > 0 || len(m.Transactions) > 0 {
		return false
	}
	return m.Counter == 0 && m.LastProducer == 0 && m.LastAtDeletion == 0 && m.Origin == 0
}
