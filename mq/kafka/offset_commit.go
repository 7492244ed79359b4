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
	c.current() // only then may the name of the group be empty
	setCodes(codes, execute(c, commit))
}

// setCodes fills the error codes of a response's partitions.
func setCodes(fields []*int16, codes topics.Codes) {
	for i, field := range fields {
		*field = int16(codes.At(i))
	}
}
