package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) addPartitionsToTxn(q *kmsg.AddPartitionsToTxnRequest, a *kmsg.AddPartitionsToTxnResponse) {
	add := topics.AddToTransaction{Transaction: q.TransactionalID, Producer: topics.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}}
	var fields []*int16
	for _, t := range q.Topics {
		outs := make([]kmsg.AddPartitionsToTxnResponseTopicPartition, len(t.Partitions))
		a.Topics = append(a.Topics, kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic, Partitions: outs})
		add.Partitions = appendPartitions(add.Partitions, t.Topic, t.Partitions)
		for i, index := range t.Partitions {
			outs[i].Partition, fields = index, append(fields, &outs[i].ErrorCode)
		}
	}
	codes := execute(c, add)
	codes.Code = fencedAs(codes.Code, q.Version >= 2)
	setCodes(fields, codes)
}
