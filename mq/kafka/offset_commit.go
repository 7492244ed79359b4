package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) offsetCommit(q *kmsg.OffsetCommitRequest, a *kmsg.OffsetCommitResponse) {
	commit := topics.CommitOffsets{Membership: membership(q.Group, q.MemberID, q.InstanceID, q.Generation)}
	var codes []*int16
	for _, t := range q.Topics {
		outs := make([]kmsg.OffsetCommitResponseTopicPartition, len(t.Partitions))
		a.Topics = append(a.Topics, kmsg.OffsetCommitResponseTopic{Topic: t.Topic, Partitions: outs})
		for i, p := range t.Partitions {
			commit.Offsets = append(commit.Offsets, topics.Offset{
				Partition: topics.Partition{Topic: t.Topic, Index: p.Partition}, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: text(p.Metadata),
			})
			outs[i].Partition, codes = p.Partition, append(codes, &outs[i].ErrorCode)
		}
	}
	setCodes(codes, execute(c, commit))
}

// setCodes copies per-partition error codes into the fields of a response.
func setCodes(fields []*int16, codes topics.Codes) {
	for i, field := range fields {
		*field = int16(codes.At(i))
	}
}
