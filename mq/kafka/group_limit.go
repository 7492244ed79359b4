package kafka

import (
	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/local"
	"quorumlab/mq"
)

// Group members' metadata and assignments stay in memory, and a group's leader receives all of the
// metadata in one response. Waiting for memory would not help, so the total size of each is limited
// instead. As with the limit on the number of queues, each server checks these limits against its
// local replica.

// inspector is implemented by queues that have a replica in this process.
type inspector interface {
	Inspect(read func(*mq.Machine, local.Status)) error
}

// measureGroups returns the memory used by consumer groups according to the local replica, or zero
// if there is no local replica.
func (g *gateway) measureGroups(q topics.MeasureGroups) (bytes topics.GroupBytes) {
	if replica, ok := g.Queue.(inspector); ok {
		command := mq.Encode(mq.Topics{Command: topics.Encode(q)})
		_ = replica.Inspect(func(m *mq.Machine, _ local.Status) { // if Inspect fails, the request will fail too
			bytes, _ = decodeResponse(q, m.Read(command))
		})
	}
	return bytes
}

// executeWithinLimit is like execute, but for a command that adds metadata or assignments to a
// group. It returns false without executing the command if the memory limit for groups would be
// exceeded.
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
		g.Log.Warn("Kafka: rejecting a group member because group metadata or assignments would exceed the memory limit; raise --memory",
			"client", c.conn.RemoteAddr(), "group", sender.Group, "limit", g.Budget.GroupBytes)
		return result, false
	}
	return execute(c, command), true
}
