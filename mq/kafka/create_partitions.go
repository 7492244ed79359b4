package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) createPartitions(q *kmsg.CreatePartitionsRequest, a *kmsg.CreatePartitionsResponse) {
	brokers, _ := c.brokers()
	for _, t := range q.Topics {
		status := c.checkNewReplicas(t, brokers)
		if status.Code == 0 {
			status = execute(c, topics.GrowTopic{Topic: t.Topic, Partitions: t.Count, ValidateOnly: q.ValidateOnly})
		}
		code, message := wire(status)
		a.Topics = append(a.Topics, kmsg.CreatePartitionsResponseTopic{Topic: t.Topic, ErrorCode: code, ErrorMessage: message})
	}
}

// checkNewReplicas validates the replica assignment for the new partitions, if the request includes
// one.
func (c *connection) checkNewReplicas(t kmsg.CreatePartitionsRequestTopic, brokers []broker) topics.Status {
	if len(t.Assignment) == 0 {
		return topics.Status{}
	}
	for _, old := range execute(c, topics.DescribeTopics{Topics: []string{t.Topic}}) {
		more := int(t.Count) - len(old.Partitions)
		if old.Code == 0 && more > 0 && more != len(t.Assignment) {
			return topics.Refuse(topics.InvalidReplicaAssignment,
				"%d partitions are new, but the assignment has %d", more, len(t.Assignment))
		}
	}
	var lists [][]int32
	for _, p := range t.Assignment {
		lists = append(lists, p.Replicas)
	}
	return checkReplicas(lists, brokers)
}
