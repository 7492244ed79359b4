package topics

import (
	"math"
	"slices"
	"time"
)

// A transaction atomically commits records in multiple partitions together with consumer group
// offsets (KIP-98). Its records are appended immediately, like any others. When the transaction
// ends, a commit or abort marker is written to each of its partitions. Kafka needs a two-phase
// commit for this, but here it is a single command.
//
// The client chooses between two versions of the protocol:
//
//   - In KIP-98, the producer registers each partition with AddToTransaction. All of its
//     transactions use the same epoch, so the server cannot tell which transaction a delayed
//     request belongs to.
//   - In KIP-890, the first batch implicitly adds its partition, and the epoch is bumped at the end
//     of every transaction. A delayed request then has a stale epoch and is rejected.

const (
	maxTransactionTimeout = 15 * time.Minute
	// transactionLifetime is how long the state of an unused transactional ID is kept.
	transactionLifetime = 7 * 24 * time.Hour
)

// transactionState is the state of a transactional ID's latest transaction. We keep the outcome
// after the transaction ends, because the producer may miss the response and retry.
type transactionState int8

const (
	noTransaction transactionState = iota // no transaction has started since InitProducer
	ongoing
	wasCommitted
	wasAborted
)

// transaction is the state of a transactional ID, a user-chosen name that a producer keeps across
// restarts. Each transactional ID has at most one ongoing transaction.
type transaction struct {
	Name     string
	Producer Producer // the only producer that may currently use this transactional ID
	// Previous is the producer's ID and epoch before the last epoch bump, used to recognise
	// retries. It is NoProducer if another producer has taken over.
	Previous Producer
	State    transactionState
	Timeout  time.Duration
	Deadline time.Duration // when the ongoing transaction times out or, if there is none, when the ID expires

	// Partitions and Groups are the participants in the ongoing transaction, which must be updated
	// when it ends.
	Partitions []Partition // sorted
	Groups     []string
}

func (txn *transaction) name() string { return txn.Name }

// isPrevious reports whether p is the current producer, still using its old identity. That is the
// producer ID and epoch that it had before its epoch was last incremented.
func (txn *transaction) isPrevious(p Producer) bool { return p == txn.Previous && p != NoProducer }

func (txn *transaction) hasEnded() bool { return txn.State == wasCommitted || txn.State == wasAborted }

func (txn *transaction) hasPartition(p Partition) bool {
	_, found := slices.BinarySearchFunc(txn.Partitions, p, Partition.compare)
	return found
}

func (txn *transaction) addPartition(p Partition) {
	i, found := slices.BinarySearchFunc(txn.Partitions, p, Partition.compare)
	if !found {
		txn.Partitions = slices.Insert(txn.Partitions, i, p)
	}
}

func (txn *transaction) addGroup(name string) {
	if !slices.Contains(txn.Groups, name) {
		txn.Groups = append(txn.Groups, name)
	}
}

// findTransaction returns the state of a transactional ID, with an error code unless p is its
// current producer. If the state exists, it is returned even on error.
func (m *Machine) findTransaction(name string, p Producer) (*transaction, Code) {
	txn := m.Transactions.get(name)
	switch {
	case txn == nil:
		return nil, InvalidProducerIDMapping
	case p == txn.Producer:
		return txn, noError
	case p.ID == txn.Producer.ID:
		return txn, ProducerFenced
	case txn.isPrevious(p): // the producer ran out of epochs and has a new ID; see raiseEpoch
		return txn, ProducerFenced
	default:
		return txn, InvalidProducerIDMapping
	}
}

// beginTransaction starts a transaction unless one is already ongoing. The protocol has no explicit
// begin request; adding the first partition or group starts the transaction.
func (m *Machine) beginTransaction(txn *transaction) {
	if txn.State != ongoing {
		txn.State = ongoing
		txn.Deadline = m.newDeadline(txn.Timeout)
	}
}

// ending specifies how to end a transaction.
type ending struct {
	commit bool
	// fence increments the producer's epoch, so that delayed requests from this transaction cannot
	// become part of the next transaction.
	fence bool
}

// endTransaction commits or aborts a transaction in all of its partitions and groups, skipping any
// that have been deleted in the meantime.
func (m *Machine) endTransaction(txn *transaction, end ending) {
	marked := txn.Producer
	if end.fence {
		marked = m.raiseEpoch(txn)
	}
	for _, name := range txn.Partitions {
		if t, p := m.findPartition(name); p != nil {
			m.writeMarker(t, p, marked, end.commit)
		}
	}
	for _, name := range txn.Groups {
		if g := m.Groups.get(name); g != nil {
			m.endPending(g, marked.ID, end.commit)
		}
	}

	if end.commit {
		txn.State = wasCommitted
	} else {
		txn.State = wasAborted
	}
	txn.Deadline = m.newDeadline(transactionLifetime)
	txn.Partitions = nil
	txn.Groups = nil
}

// raiseEpoch fences the current producer of a transactional ID, and returns the old producer ID
// with the next epoch for use in markers. Epochs have only 16 bits. The highest epoch is reserved
// for markers, so a producer that reaches it continues with a new ID.
func (m *Machine) raiseEpoch(txn *transaction) (raised Producer) {
	raised = Producer{ID: txn.Producer.ID, Epoch: txn.Producer.Epoch + 1}
	txn.Previous = txn.Producer
	if raised.Epoch == math.MaxInt16 {
		txn.Producer = m.newProducer()
	} else {
		txn.Producer = raised
	}
	return raised
}

// writeMarker appends a commit or abort marker to a partition and closes the producer's open
// transaction there.
func (m *Machine) writeMarker(t *topic, p *partition, producer Producer, commit bool) {
	marker := newMarker(producer, commit, m.timestamp())
	offset := m.appendBatch(t, p, marker)
	m.refreshProducer(p, producer) // record the new epoch in the partition

	i := p.openIndex(producer.ID)
	if i < 0 {
		return // the partition was added to the transaction but received no batches
	}
	span := p.Open[i]
	p.Open = slices.Delete(p.Open, i, i+1)
	if i == 0 && span.First < p.lastSegmentStart() {
		m.scheduleCleaning(t, p) // the transaction was blocking the compaction of whole segments
	}
	if !commit {
		p.Aborted = append(p.Aborted, abortedSpan{Span: span, Marker: offset, Stable: p.lastStableOffset()})
	}
}

// expireTransactions aborts transactions that have timed out, and deletes unused transactional IDs.
// Without the timeout, a crashed producer would block all read_committed consumers.
func (m *Machine) expireTransactions() {
	for _, txn := range m.Transactions {
		switch {
		case !m.passed(txn.Deadline):
			m.schedule(txn.Deadline)
		case txn.State == ongoing:
			// The producer may only be slow. If we did not fence it, its next batch would start a
			// new transaction, and it would commit the second half of its work without the first.
			m.endTransaction(txn, ending{commit: false, fence: true})
		}
	}
	// The transactions that were just aborted have a new deadline, so they are not deleted here.
	m.Transactions = slices.DeleteFunc(m.Transactions, func(txn *transaction) bool {
		return m.passed(txn.Deadline)
	})
}

// AddToTransaction adds partitions or a consumer group to a transaction, starting the transaction
// if necessary.
type AddToTransaction struct {
	Transaction string
	Producer    Producer
	Partitions  []Partition
	Group       string // optional
}

func (c AddToTransaction) apply(m *Machine) Codes {
	if codes, ok := c.checkPartitions(m); !ok {
		return Codes{Each: codes}
	}
	txn, code := m.findTransaction(c.Transaction, c.Producer)
	if code != noError {
		return Codes{Code: code}
	}
	if len(c.Group) > maxIDBytes || len(txn.Groups) >= maxGroupsInTransaction {
		return Codes{Code: InvalidGroupID}
	}
	m.beginTransaction(txn)
	for _, name := range c.Partitions {
		txn.addPartition(name)
	}
	if c.Group != "" {
		txn.addGroup(c.Group)
	}
	return Codes{}
}

// checkPartitions reports whether all of the partitions exist. If they do not, none is added, and
// codes holds the error to return for each partition.
func (c AddToTransaction) checkPartitions(m *Machine) (codes []Code, ok bool) {
	codes = make([]Code, len(c.Partitions))
	for i, name := range c.Partitions {
		if m.hasPartition(name) {
			codes[i] = OperationNotAttempted
		} else {
			codes[i] = UnknownTopicOrPartition
		}
	}
	return codes, !slices.Contains(codes, UnknownTopicOrPartition)
}

// EndTransaction commits or aborts a transaction.
type EndTransaction struct {
	Transaction string
	Producer    Producer
	Commit      bool
	// Fence bumps the epoch for the next transaction (KIP-890). Without it, a delayed copy of this
	// command could end the next transaction (KAFKA-17754).
	Fence bool
}

func (c EndTransaction) apply(m *Machine) Granted {
	txn, code := m.findTransaction(c.Transaction, c.Producer)
	if c.isRetry(txn, code) {
		if c.Commit != (txn.State == wasCommitted) {
			return notGranted(InvalidTxnState) // the transaction ended with the opposite outcome
		}
		return Granted{Producer: txn.Producer}
	}
	if code != noError {
		return notGranted(code)
	}
	// With KIP-890, the first batch starts the transaction. A producer cannot know whether that
	// batch arrived, so it may abort a transaction that has not started yet. The new epoch then
	// fences the delayed batch.
	abortsEarly := c.Fence && !c.Commit
	if txn.State != ongoing && !abortsEarly {
		return notGranted(InvalidTxnState)
	}
	m.endTransaction(txn, ending{commit: c.Commit, fence: c.Fence})
	return Granted{Producer: txn.Producer}
}

// isRetry reports whether c repeats the request for a transaction that has already ended. The
// arguments are the transaction and error code that findTransaction returned for c.
func (c EndTransaction) isRetry(txn *transaction, code Code) bool {
	if txn == nil || !txn.hasEnded() {
		return false
	}
	if c.Fence {
		return code == ProducerFenced && txn.isPrevious(c.Producer) // ending the transaction bumped the epoch
	}
	return code == noError
}
