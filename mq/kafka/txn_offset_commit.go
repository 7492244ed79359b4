package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) txnOffsetCommit(q *kmsg.TxnOffsetCommitRequest, a *kmsg.TxnOffsetCommitResponse) {
	commit := topics.CommitOffsets{
		Membership:  membership(q.Group, q.MemberID, q.InstanceID, q.Generation),
		Transaction: q.TransactionalID, Producer: topics.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}, Implicit: q.Version >= 5,
	}
	var codes []*int16
	for _, t := range q.Topics {
		outs := make([]kmsg.TxnOffsetCommitResponseTopicPartition, len(t.Partitions))
		a.Topics = append(a.Topics, kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, Partitions: outs})
		for i, p := range t.Partitions {
			commit.Offsets = append(commit.Offsets, topics.Offset{
				Partition: topics.Partition{Topic: t.Topic, Index: p.Partition}, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: text(p.Metadata),
			})
			outs[i].Partition, codes = p.Partition, append(codes, &outs[i].ErrorCode)
		}
	}
	// reject an empty transactional ID, which the state machine would treat as a non-transactional
	// commit
	if q.TransactionalID == "" {
		setCodes(codes, topics.Codes{Code: topics.InvalidProducerIDMapping})
		return
	}
	setCodes(codes, execute(c, commit))
}
