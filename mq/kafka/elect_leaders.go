package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

const electionNotNeeded topics.Code = 84

// electLeaders handles ElectLeaders. It has no effect, because the cluster's leader is the leader
// of every partition. As in Kafka, the response to a request for all topics omits the partitions
// that need no election.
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

// countPartitions returns the number of partitions in a topic, or zero if the topic does not exist.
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
