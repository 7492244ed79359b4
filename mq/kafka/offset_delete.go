package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) offsetDelete(q *kmsg.OffsetDeleteRequest, a *kmsg.OffsetDeleteResponse) {
	command := topics.DeleteOffsets{Group: q.Group}
	var codes []*int16
	for _, t := range q.Topics {
		outs := make([]kmsg.OffsetDeleteResponseTopicPartition, len(t.Partitions))
		a.Topics = append(a.Topics, kmsg.OffsetDeleteResponseTopic{Topic: t.Topic, Partitions: outs})
		for i, p := range t.Partitions {
			command.Partitions = append(command.Partitions, topics.Partition{Topic: t.Topic, Index: p.Partition})
			outs[i].Partition = p.Partition
			codes = append(codes, &outs[i].ErrorCode)
		}
	}
	result := execute(c, command)
	if result.Code != 0 {
		a.ErrorCode = int16(result.Code)
		a.Topics = nil
		return
	}
	setCodes(codes, result)
}
