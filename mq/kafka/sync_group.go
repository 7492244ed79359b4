package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) syncGroup(q *kmsg.SyncGroupRequest, a *kmsg.SyncGroupResponse) {
	sync := topics.SyncGroup{Membership: membership(q.Group, q.MemberID, q.InstanceID, q.Generation), ProtocolType: text(q.ProtocolType), Protocol: text(q.Protocol)}
	var added topics.GroupBytes
	for _, x := range q.GroupAssignment {
		added.Assignments += int64(len(x.MemberAssignment))
		sync.Assignments = append(sync.Assignments, topics.Assignment{Member: x.MemberID, Assignment: string(x.MemberAssignment)})
	}
	w := c.watch(topics.GroupWatch(q.Group))
	defer w.stop()
	s, ok := executeWithinLimit(c, sync, sync.Membership, added)
	if !ok {
		s.Code = topics.GroupMaxSizeReached
	}
	for s.Wait && w.wait(pollInterval) {
		s = execute(c, topics.AwaitSync{Membership: sync.Membership})
	}
	a.ErrorCode = int16(s.Code)
	a.ProtocolType = nullable(s.ProtocolType)
	a.Protocol = nullable(s.Protocol)
	a.MemberAssignment = []byte(s.Assignment)
}
