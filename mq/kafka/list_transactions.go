package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// listTransactions, like listGroups, returns an empty list unless this server is the coordinator.
func (c *connection) listTransactions(q *kmsg.ListTransactionsRequest, a *kmsg.ListTransactionsResponse) {
	for _, state := range q.StateFilters {
		if !slices.Contains(topics.TransactionStates, state) {
			a.UnknownStateFilters = append(a.UnknownStateFilters, state)
		}
	}
	if _, chosen := c.brokers(); chosen.address != c.gateway.address {
		return
	}
	slices.Sort(q.StateFilters)
	slices.Sort(q.ProducerIDFilters)
	for _, txn := range execute(c, topics.DescribeTransactions{All: true}) {
		if passesFilters(q, txn) {
			a.TransactionStates = append(a.TransactionStates, kmsg.ListTransactionsResponseTransactionState{
				TransactionalID: txn.Name, ProducerID: txn.Producer.ID, TransactionState: txn.State,
			})
		}
	}
}

// passesFilters reports whether a transaction matches the request's filters, which must be sorted.
func passesFilters(q *kmsg.ListTransactionsRequest, txn topics.TransactionState) bool {
	_, hasState := slices.BinarySearch(q.StateFilters, txn.State)
	_, hasProducer := slices.BinarySearch(q.ProducerIDFilters, txn.Producer.ID)
	switch {
	case len(q.StateFilters) > 0 && !hasState:
		return false
	case len(q.ProducerIDFilters) > 0 && !hasProducer:
		return false
	}
	return q.DurationFilterMillis < 0 || txn.Age.Milliseconds() > q.DurationFilterMillis
}
