package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) describeGroups(q *kmsg.DescribeGroupsRequest, a *kmsg.DescribeGroupsResponse) {
	const copies = 4 // the data is held four times: in the queue's response, decoded, in the Kafka response, and encoded
	stored := c.gateway.measureGroups(topics.MeasureGroups{Groups: q.Groups})
	if bytes := copies * int(stored.Metadata+stored.Assignments); bytes > listingBytes {
		if err := c.await(&c.response, bytes); err != nil {
			return
		}
	}
	var s steps
	defer s.finish()
	for _, name := range q.Groups {
		then(&s, c, topics.DescribeGroup{Group: name}, func(g topics.GroupState) {
			out := kmsg.NewDescribeGroupsResponseGroup()
			out.Group = name
			out.State = g.Phase.String()
			out.ProtocolType = g.ProtocolType
			out.Protocol = g.Protocol
			if q.IncludeAuthorizedOperations {
				out.AuthorizedOperations = groupOperations
			}
			for _, x := range g.Members {
				out.Members = append(out.Members, kmsg.DescribeGroupsResponseGroupMember{
					MemberID: x.ID, InstanceID: nullable(x.Instance), ClientID: x.Client, ClientHost: x.Host,
					ProtocolMetadata: []byte(x.Metadata), MemberAssignment: []byte(x.Assignment),
				})
			}
			a.Groups = append(a.Groups, out)
		})
	}
}
