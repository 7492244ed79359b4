package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) leaveGroup(q *kmsg.LeaveGroupRequest, a *kmsg.LeaveGroupResponse) {
	if q.Version < 3 || q.Group == "" {
		a.ErrorCode = int16(execute(c, topics.LeaveGroup{Membership: membership(q.Group, q.MemberID, nil, 0)}))
		return
	}
	var s steps
	defer s.finish()
	for _, x := range q.Members {
		then(&s, c, topics.LeaveGroup{Membership: membership(q.Group, x.MemberID, x.InstanceID, 0)}, func(code topics.Code) {
			a.Members = append(a.Members, kmsg.LeaveGroupResponseMember{MemberID: x.MemberID, InstanceID: x.InstanceID, ErrorCode: int16(code)})
		})
	}
}
