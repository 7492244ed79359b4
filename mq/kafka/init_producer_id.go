package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) initProducerID(q *kmsg.InitProducerIDRequest, a *kmsg.InitProducerIDResponse) {
	granted := topics.Granted{Code: topics.InvalidRequest, Producer: topics.NoProducer}
	if (q.TransactionalID == nil || *q.TransactionalID != "") && (q.ProducerID == -1) == (q.ProducerEpoch == -1) {
		granted = execute(c, topics.InitProducer{
			Transaction: text(q.TransactionalID), Timeout: milliseconds(q.TransactionTimeoutMillis),
			Current: topics.Producer{ID: q.ProducerID, Epoch: q.ProducerEpoch}, Floor: time.Now().UnixMicro(),
		})
	}
	a.ErrorCode = int16(fencedAs(granted.Code, q.Version >= 4))
	a.ProducerID = granted.ID
	a.ProducerEpoch = granted.Epoch
}

// fencedAs maps PRODUCER_FENCED to INVALID_PRODUCER_EPOCH for clients that predate KIP-588.
func fencedAs(code topics.Code, known bool) topics.Code {
	if code == topics.ProducerFenced && !known {
		return topics.InvalidProducerEpoch
	}
	return code
}
