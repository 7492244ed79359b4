package topics

import "time"

// InitProducer assigns a producer its ID and epoch. If a transactional ID is given, it also aborts
// any ongoing transaction and fences the previous producer with that ID, which may have crashed or
// may only be partitioned and return later (KIP-98).
type InitProducer struct {
	Transaction string        // transactional ID; empty for a producer that is only idempotent
	Timeout     time.Duration // timeout for each transaction
	// Current is the existing ID and epoch of a producer that is recovering from an error
	// (KIP-360), or NoProducer.
	Current Producer
	// Floor is a lower bound for new producer IDs. Servers pass their wall-clock time, because a
	// client may still be using an ID issued from an earlier data directory. If a new producer
	// received the same ID, the two producers' batches would be mistaken for duplicates.
	Floor int64
}

// Granted is the ID and epoch that a producer must use from now on, or an error code.
type Granted struct {
	Code Code
	Producer
}

func notGranted(code Code) Granted { return Granted{Code: code, Producer: NoProducer} }

func (c InitProducer) apply(m *Machine) Granted {
	m.LastProducer = max(m.LastProducer, c.Floor)
	if c.Transaction == "" {
		return Granted{Producer: m.newProducer()}
	}
	if len(c.Transaction) > maxIDBytes {
		return notGranted(InvalidRequest)
	}
	if c.Timeout <= 0 || c.Timeout > maxTransactionTimeout {
		return notGranted(InvalidTransactionTimeout)
	}

	txn := m.Transactions.get(c.Transaction)
	switch {
	case txn == nil && len(m.Transactions) >= maxTransactions:
		return notGranted(PolicyViolation)
	case txn == nil:
		txn = &transaction{Name: c.Transaction, Producer: m.newProducer()}
		m.Transactions.add(txn)
	case txn.isPrevious(c.Current):
		// The epoch has already been bumped, either because this is a retry of a request whose
		// response was lost or because the transaction timed out.
		return Granted{Producer: txn.Producer}
	case c.Current != NoProducer && c.Current != txn.Producer:
		// A fenced producer must not be allowed to recover, or it would in turn fence its successor
		// (KIP-360).
		return notGranted(ProducerFenced)
	default:
		m.endTransaction(txn, ending{commit: false, fence: true})
	}
	txn.State = noTransaction
	txn.Previous = c.Current
	txn.Timeout = c.Timeout
	txn.Deadline = m.newDeadline(transactionLifetime)
	return Granted{Producer: txn.Producer}
}

// newProducer returns a producer with a fresh ID and epoch zero.
func (m *Machine) newProducer() Producer {
	m.LastProducer++
	return Producer{ID: m.LastProducer}
}
