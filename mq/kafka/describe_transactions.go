package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

func (c *connection) describeTransactions(q *kmsg.DescribeTransactionsRequest, a *kmsg.DescribeTransactionsResponse) {
	known := map[string]topics.TransactionState{}
	for _, txn := range execute(c, topics.DescribeTransactions{Names: q.TransactionalIDs}) {
		known[txn.Name] = txn
	}
	for _, name := range q.TransactionalIDs {
		out := kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: name, ErrorCode: int16(topics.TransactionalIDNotFound)}
		if txn, found := known[name]; found {
			out = describedTransaction(txn)
		}
		a.TransactionStates = append(a.TransactionStates, out)
	}
}

func describedTransaction(txn topics.TransactionState) kmsg.DescribeTransactionsResponseTransactionState {
	out := kmsg.DescribeTransactionsResponseTransactionState{
		TransactionalID: txn.Name,
		State:           txn.State,
		TimeoutMillis:   int32(txn.Timeout.Milliseconds()),
		StartTimestamp:  txn.Began,
		ProducerID:      txn.Producer.ID,
		ProducerEpoch:   txn.Producer.Epoch,
	}
	for i, p := range txn.Partitions {
		if i == 0 || p.Topic != txn.Partitions[i-1].Topic {
			out.Topics = append(out.Topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: p.Topic})
		}
		last := &out.Topics[len(out.Topics)-1]
		last.Partitions = append(last.Partitions, p.Index)
	}
	return out
}
