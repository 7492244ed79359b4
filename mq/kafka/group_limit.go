package kafka

import (
	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/local"
	"quorumlab/mq"
)

// The metadata and the assignments of members stay in memory, and the leader of a group gets all its
// metadata in one answer. So waiting wouldn't help, and each has a limit. As with the limit of queues,
// a server checks it against its own replica.

// inspector is a queue with a replica in this process.
type inspector interface {
	Inspect(read func(*mq.Machine, local.Status)) error
}

// measureGroups returns zeros if there is no replica to ask.
func (g *gateway) measureGroups(q topics.MeasureGroups) (bytes topics.GroupBytes) {
	if replica, ok := g.Queue.(inspector); ok {
		command := mq.Encode(mq.Topics{Command: topics.Encode(q)})
		_ = replica.Inspect(func(m *mq.Machine, _ local.Status) { // after an error, the request fails too
			bytes, _ = decodeResponse(q, m.Read(command))
		})
	}
	return bytes
}

// executeWithinLimit is ask for a command that adds bytes to a group. It returns false if they are too many.
func executeWithinLimit[R any](c *connection, command topics.Command[R], sender topics.Membership, added topics.GroupBytes) (result R, ok bool) {
	if added.Metadata+added.Assignments <= freeRequestBytes {
		return execute(c, command), true
	}
	g := c.gateway
	g.groupLimitSem <- struct{}{}
	defer func() { <-g.groupLimitSem }()
	all := g.measureGroups(topics.MeasureGroups{})
	others := g.measureGroups(topics.MeasureGroups{Except: sender})
	before, after := all.Metadata, others.Metadata+added.Metadata
	if added.Assignments > 0 {
		before, after = all.Assignments, others.Assignments+added.Assignments
	}
	if after > max(before, int64(g.Budget.GroupBytes)) {
		g.Log.Warn("Kafka: refusing a member, because the groups have too many bytes of metadata or assignments; raise --memory",
			"client", c.conn.RemoteAddr(), "group", sender.Group, "limit", g.Budget.GroupBytes)
		return result, false
	}
	return execute(c, command), true
}
