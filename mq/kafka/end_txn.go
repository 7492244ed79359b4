package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) endTxn(q *kmsg.EndTxnRequest, a *kmsg.EndTxnResponse) {
	granted := execute(c, topics.EndTransaction{
		Transaction: q.TransactionalID, Producer: topics.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}, Commit: q.Commit, Fence: q.Version >= 5,
	})
	a.ErrorCode = int16(fencedAs(granted.Code, q.Version >= 2))
	a.ProducerID = granted.ID
	a.ProducerEpoch = granted.Epoch
}
