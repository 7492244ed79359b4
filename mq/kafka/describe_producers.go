package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) describeProducers(q *kmsg.DescribeProducersRequest, a *kmsg.DescribeProducersResponse) {
	var s steps
	defer s.finish()
	for _, t := range q.Topics {
		outs := make([]kmsg.DescribeProducersResponseTopicPartition, len(t.Partitions))
		a.Topics = append(a.Topics, kmsg.DescribeProducersResponseTopic{Topic: t.Topic, Partitions: outs})
		for i, index := range t.Partitions {
			out := &outs[i]
			out.Partition = index
			describe := topics.DescribeProducers{Partition: topics.Partition{Topic: t.Topic, Index: index}}
			then(&s, c, describe, func(active topics.ActiveProducers) {
				out.ErrorCode = int16(active.Code)
				for _, p := range active.Producers {
					out.ActiveProducers = append(out.ActiveProducers, activeProducer(p))
				}
			})
		}
	}
}

func activeProducer(p topics.ActiveProducer) kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
	return kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
		ProducerID:            p.ID,
		ProducerEpoch:         int32(p.Epoch),
		LastSequence:          p.LastSequence,
		LastTimestamp:         p.LastTimestamp,
		CurrentTxnStartOffset: p.OpenSince,
	}
}
