package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) addOffsetsToTxn(q *kmsg.AddOffsetsToTxnRequest, a *kmsg.AddOffsetsToTxnResponse) {
	codes := execute(c, topics.AddToTransaction{Transaction: q.TransactionalID, Producer: topics.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}, Group: q.Group})
	a.ErrorCode = int16(fencedAs(codes.Code, q.Version >= 2))
}
