package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) heartbeat(q *kmsg.HeartbeatRequest, a *kmsg.HeartbeatResponse) {
	a.ErrorCode = int16(execute(c, topics.Heartbeat{Membership: membership(q.Group, q.MemberID, q.InstanceID, q.Generation)}))
}
