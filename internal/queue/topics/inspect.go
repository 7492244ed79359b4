package topics

import (
	"slices"
	"strconv"
	"time"
)

// Limits returns the limits on groups, producers and transactions, expressed as Kafka broker
// settings.
func Limits() Settings {
	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	return Settings{
		{"group.max.session.timeout.ms", number(maxSessionTimeout.Milliseconds())},
		{"group.max.size", number(maxMembers)},
		{"group.min.session.timeout.ms", number(minSessionTimeout.Milliseconds())},
		{"offset.metadata.max.bytes", number(maxOffsetMetadata)},
		{"offsets.retention.minutes", number(int64(groupLifetime / time.Minute))},
		{"producer.id.expiration.ms", number(producerLifetime.Milliseconds())},
		{"transaction.max.timeout.ms", number(maxTransactionTimeout.Milliseconds())},
		{"transactional.id.expiration.ms", number(transactionLifetime.Milliseconds())},
	}
}

// The queries below support Kafka's admin tools, which use them to find a hanging transaction that
// is blocking consumers (KIP-664).

// DescribeProducers returns the producers for which a partition holds state.
type DescribeProducers struct {
	query
	Partition
}

// ActiveProducers is the response to [DescribeProducers].
type ActiveProducers struct {
	Code      Code
	Producers []ActiveProducer
}

// ActiveProducer describes a producer's state in one partition.
type ActiveProducer struct {
	Producer
	LastSequence  int32 // -1 if the producer has written nothing in this epoch
	LastTimestamp int64 // time of the last write, in Unix milliseconds
	OpenSince     int64 // first offset of the ongoing transaction, or -1
}

func (c DescribeProducers) apply(m *Machine) ActiveProducers {
	_, p := m.findPartition(c.Partition)
	if p == nil {
		return ActiveProducers{Code: UnknownTopicOrPartition}
	}
	var response ActiveProducers
	for _, s := range p.Producers {
		described := ActiveProducer{
			Producer:      s.Producer,
			LastSequence:  s.nextSequence() - 1,
			LastTimestamp: m.Origin + (s.Deadline - producerLifetime).Milliseconds(),
			OpenSince:     -1,
		}
		if i := p.openIndex(s.ID); i >= 0 {
			described.OpenSince = p.Open[i].First
		}
		response.Producers = append(response.Producers, described)
	}
	return response
}

// DescribeTransactions returns the state of the named transactional IDs, or of all IDs if All is
// set. Unknown IDs are omitted.
type DescribeTransactions struct {
	query
	All   bool
	Names []string
}

// TransactionState describes a transactional ID and its latest transaction.
type TransactionState struct {
	Name       string
	Producer   Producer
	State      string // one of TransactionStates
	Timeout    time.Duration
	Began      int64         // start of the ongoing transaction in Unix milliseconds, or -1
	Age        time.Duration // age of the ongoing transaction
	Partitions []Partition
}

// TransactionStates lists Kafka's names for the transaction states. The first four correspond to
// the values of transactionState. The others never occur here, because a transaction ends in a
// single step.
var TransactionStates = []string{
	"Empty", "Ongoing", "CompleteCommit", "CompleteAbort", "PrepareCommit", "PrepareAbort", "PrepareEpochFence", "Dead",
}

func (c DescribeTransactions) apply(m *Machine) []TransactionState {
	names := slices.Sorted(slices.Values(c.Names))
	var responses []TransactionState
	for _, txn := range m.Transactions {
		if _, named := slices.BinarySearch(names, txn.Name); named || c.All {
			responses = append(responses, m.describeTransaction(txn))
		}
	}
	return responses
}

func (m *Machine) describeTransaction(txn *transaction) TransactionState {
	described := TransactionState{
		Name:       txn.Name,
		Producer:   txn.Producer,
		State:      TransactionStates[txn.State],
		Timeout:    txn.Timeout,
		Began:      -1,
		Partitions: txn.Partitions,
	}
	if txn.State == ongoing {
		began := txn.Deadline - txn.Timeout
		described.Began = m.Origin + began.Milliseconds()
		described.Age = m.Env.Now() - began
	}
	return described
}
