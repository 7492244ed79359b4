package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

const electionNotNeeded topics.Code = 84

// electLeaders changes nothing, because all partitions have the leader of the cluster. As in Kafka, a
// request for all topics gets no answer for the partitions that need no election.
func (c *connection) electLeaders(q *kmsg.ElectLeadersRequest, a *kmsg.ElectLeadersResponse) {
	for _, t := range q.Topics {
		partitions := c.countPartitions(t.Topic)
		out := kmsg.ElectLeadersResponseTopic{Topic: t.Topic}
		for _, index := range t.Partitions {
			status := checkPartition(index, partitions)
			if status.Code == 0 {
				status.Code = electionNotNeeded
			}
			p := kmsg.ElectLeadersResponseTopicPartition{Partition: index}
			p.ErrorCode, p.ErrorMessage = wire(status)
			out.Partitions = append(out.Partitions, p)
		}
		a.Topics = append(a.Topics, out)
	}
}

// countPartitions returns zero for a topic that doesn't exist.
func (c *connection) countPartitions(topic string) (n int) {
	for _, t := range execute(c, topics.DescribeTopics{Topics: []string{topic}}) {
		n += len(t.Partitions)
	}
	return n
}

func checkPartition(index int32, partitions int) topics.Status {
	if index < 0 || int(index) >= partitions {
		return topics.Refuse(topics.UnknownTopicOrPartition, "there is no such topic or partition")
	}
	return topics.Status{}
}
