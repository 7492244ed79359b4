package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// findCoordinator returns the same coordinator for every group and transactional ID.
func (c *connection) findCoordinator(q *kmsg.FindCoordinatorRequest, a *kmsg.FindCoordinatorResponse) {
	_, b := c.brokers()
	if q.CoordinatorType != 0 && q.CoordinatorType != 1 {
		b = broker{id: -1, address: address{port: -1}}
		a.ErrorCode, a.ErrorMessage = wire(topics.Refuse(topics.InvalidRequest, "only groups and transactions have coordinators"))
	}
	a.NodeID = b.id
	a.Host = b.host
	a.Port = b.port
	for _, key := range q.CoordinatorKeys { // present since version 4
		a.Coordinators = append(a.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
			Key: key, NodeID: b.id, Host: b.host, Port: b.port, ErrorCode: a.ErrorCode, ErrorMessage: a.ErrorMessage,
		})
	}
}
