package maelstrom

import (
	"maps"
	"math/bits"
	"math/rand/v2"
	"slices"

	"quorumlab/linearizability"
)

// kvWorkload is the lin-kv workload, in which clients read, write and compare-and-set a few
// registers.
var kvWorkload = &workloadSpec{
	model: "kv", promise: "Linearizability", generator: registerOperations, perform: (*client).performOnRegister,
	replies: map[string]field{"read": {"value", "3", anything}},
}

const (
	registerValues = 5
	// operationsPerKey is the number of operations on the first key that a group of clients uses.
	// The number doubles with each later key.
	operationsPerKey = 30
)

// registerOperations returns the operation generator for lin-kv. Clients are divided into groups
// with two clients per node, and each group works on one key at a time. As in Maelstrom, one of the
// two clients only reads, so that it can continue while the other is blocked on a write.
//
// Each key receives twice as many operations as the previous key. New keys expose bugs in the
// handling of missing keys, and long-lived keys expose writes that are lost in a leader change.
func registerOperations(o *Options, r *rand.Rand) func(int) operation {
	nodes := len(o.Nodes)
	groups := max(o.clients()/(2*nodes), 1)
	made, written := make([]int, groups), make([]int, groups)
	return func(client int) operation {
		g := (client - 1) / (2 * nodes) % groups
		generation := made[g] / operationsPerKey
		made[g]++
		from, to := r.IntN(registerValues), r.IntN(registerValues)
		key := (bits.Len(uint(generation+1))-1)*groups + g
		reads := (client-1)/nodes%2 == 0
		if o.clients() < 2*nodes {
			reads = r.IntN(2) == 0
		}
		switch {
		case reads:
			return readOf(key)
		case r.IntN(3) == 0:
			written[g] = to
			return writeOf(key, to)
		// Use the last value written, so that the cas is likely to succeed. Otherwise short runs
		// would often contain no successful cas.
		case r.IntN(2) == 0:
			from, written[g] = written[g], to
		}
		return casOf(key, from, to)
	}
}

func readOf(key int) operation { return operation{f: "read", key: key, body: object{"key": key}} }

func writeOf(key, value int) operation {
	return operation{f: "write", key: key, value: value, body: object{"key": key, "value": value}}
}

func casOf(key, from, to int) operation {
	return operation{f: "cas", key: key, value: []int{from, to}, body: object{"key": key, "from": from, "to": to}}
}

// performOnRegister performs a lin-kv operation. Like Maelstrom, it switches to another key if the
// planned key has too many writes with unknown outcomes, because each such write can double the
// checker's search space.
func (c *client) performOnRegister(op operation) {
	const maxUnknown, nextKey = 10, 10_000
	key := op.key.(int)
	for c.unknownWrites(key) >= maxUnknown {
		key += nextKey
	}
	op.key = key
	op.body = maps.Clone(op.body)
	op.body["key"] = key
	c.perform(op)
	if op.f != "read" {
		c.writes[key] = append(c.writes[key], c.calls[len(c.calls)-1])
	}
}

// unknownWrites returns the number of writes to key whose outcome is unknown, such as writes that
// are in flight or have timed out.
func (d *driver) unknownWrites(key int) int {
	d.writes[key] = slices.DeleteFunc(d.writes[key], func(c *call) bool { return c.recorded.Outcome != linearizability.OutcomeUnknown })
	return len(d.writes[key])
}
