package kafka

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// produce submits a request's record batches to the queue, and returns a function that waits for
// the response. Batches are stored on a majority of servers regardless of the acks setting.
func (c *connection) produce(q *kmsg.ProduceRequest) func() kmsg.Response {
	a := q.ResponseKind().(*kmsg.ProduceResponse)
	admitted, failed := c.admit(q), false
	var s steps
	a.Topics = make([]kmsg.ProduceResponseTopic, len(q.Topics))
	for i, t := range q.Topics {
		a.Topics[i] = kmsg.ProduceResponseTopic{Topic: t.Topic, Partitions: make([]kmsg.ProduceResponseTopicPartition, len(t.Partitions))}
		for j, p := range t.Partitions {
			index := p.Partition
			t.Partitions[j].Records = nil // avoid retaining the records until the response is sent
			setResult := func(r topics.Produced) {
				out := kmsg.NewProduceResponseTopicPartition()
				out.Partition = index
				out.BaseOffset = r.Offset
				out.LogAppendTime = r.AppendTime
				out.LogStartOffset = r.Start
				out.ErrorCode, out.ErrorMessage = wire(r.Status)
				a.Topics[i].Partitions[j], failed = out, failed || r.Code != 0
			}
			contents, checked := c.checkBatch(p.Records, q.Version)
			if rejection := cmp.Or(admitted, checked); rejection.Code != 0 {
				setResult(topics.NotProduced(rejection))
				continue
			}
			then(&s, c, topics.Produce{
				Partition:   topics.Partition{Topic: t.Topic, Index: p.Partition},
				Transaction: text(q.TransactionID), Implicit: q.Version >= 12, Time: time.Now().UnixMilli(), Batch: p.Records,
				Contents: contents,
			}, setResult)
		}
	}
	return func() kmsg.Response {
		s.finish()
		if q.Acks != 0 {
			return a
		}
		if failed { // with acks=0, disconnecting is the only way to make the client refresh its metadata
			c.close()
		}
		return nil
	}
}

// admit validates the acks setting, and then waits while the queue is low on memory or disk space,
// up to the request's timeout. The server does not read from the connection in the meantime.
func (c *connection) admit(q *kmsg.ProduceRequest) topics.Status {
	if q.Acks < -1 || q.Acks > 1 {
		return topics.Refuse(topics.InvalidRequiredAcks, "acks is %d; want 0, 1 or -1", q.Acks)
	}
	c.share.In.SetBlocked(true)
	defer c.share.In.SetBlocked(false)
	for deadline := time.Now().Add(min(milliseconds(q.TimeoutMillis), idleTimeout)); ; {
		reason, changed := c.gateway.Blocked()
		if changed == nil {
			return topics.Status{}
		}
		select {
		case <-changed:
			continue
		case <-c.closed.Done():
		case <-time.After(time.Until(deadline)):
		}
		return topics.Refuse(topics.RequestTimedOut, "producers are blocked: %s", reason)
	}
}
