package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

const noReassignmentInProgress topics.Code = 85

// alterPartitionReassignments rejects the reassignments that Kafka would reject. A valid
// reassignment has no effect, because every server stores every partition.
func (c *connection) alterPartitionReassignments(q *kmsg.AlterPartitionAssignmentsRequest, a *kmsg.AlterPartitionAssignmentsResponse) {
	brokers, _ := c.brokers()
	for _, t := range q.Topics {
		partitions := c.countPartitions(t.Topic)
		out := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
		for _, wanted := range t.Partitions {
			status := checkPartition(wanted.Partition, partitions)
			if status.Code == 0 {
				status = checkReassignment(wanted.Replicas, brokers)
			}
			p := kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: wanted.Partition}
			p.ErrorCode, p.ErrorMessage = wire(status)
			out.Partitions = append(out.Partitions, p)
		}
		a.Topics = append(a.Topics, out)
	}
}

// checkReassignment validates a partition's new replica list. A nil list is a request to cancel a
// reassignment.
func checkReassignment(replicas []int32, brokers []broker) topics.Status {
	if replicas == nil {
		return topics.Refuse(noReassignmentInProgress, "there is no reassignment to cancel")
	}
	return checkReplicas([][]int32{replicas}, brokers)
}
