package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// onlyEpoch is the leader epoch of every partition.
const onlyEpoch = 0

// offsetForLeaderEpoch handles the request that consumers use to detect log truncation. Truncation
// never happens here, because consumers see only committed batches, so a partition's leader epoch
// never needs to change.
func (c *connection) offsetForLeaderEpoch(q *kmsg.OffsetForLeaderEpochRequest, a *kmsg.OffsetForLeaderEpochResponse) {
	var s steps
	defer s.finish()
	for _, t := range q.Topics {
		outs := make([]kmsg.OffsetForLeaderEpochResponseTopicPartition, len(t.Partitions))
		a.Topics = append(a.Topics, kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic, Partitions: outs})
		for i, p := range t.Partitions {
			then(&s, c, topics.FindOffset{Partition: topics.Partition{Topic: t.Topic, Index: p.Partition}, Timestamp: -1}, func(found topics.FoundOffset) {
				if found.Code == 0 && p.CurrentLeaderEpoch > onlyEpoch {
					found.Code = topics.UnknownLeaderEpoch
				}
				outs[i] = kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(found.Code), EndOffset: found.End}
				if found.Code != 0 || p.LeaderEpoch != onlyEpoch {
					outs[i].LeaderEpoch, outs[i].EndOffset = -1, -1
				}
			})
		}
	}
}
