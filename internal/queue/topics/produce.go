package topics

// Produce appends a batch to a partition. If the batch duplicates one of an idempotent producer's
// last five batches, the command has no effect and returns the original result.
type Produce struct {
	Partition
	Transaction string // the transactional ID, if the batch belongs to a transaction
	// Implicit adds the partition to the transaction automatically, without a prior
	// AddToTransaction (KIP-890).
	Implicit bool
	Time     int64 // server's wall-clock time, in Unix milliseconds
	Batch    Batch
	// Contents summarises the batch's records, as determined by the server. If it is zero, the
	// records are not validated.
	Contents Contents `topics:"added"`
}

// Contents is a summary of a batch's records that lets the state machine validate them without
// decoding the batch.
type Contents struct {
	Keyless bool // whether any record has no key
	// Timed reports whether any record has a timestamp. If so, Earliest and Latest are the lowest
	// and highest timestamps.
	Timed    bool
	Earliest int64
	Latest   int64
}

// Produced is the response to [Produce].
type Produced struct {
	Status
	Offset     int64 // offset of the batch's first record
	AppendTime int64 // -1 unless the topic uses LogAppendTime
	Start      int64 // log start offset of the partition
}

// NotProduced returns the response for a batch that was rejected with status s.
func NotProduced(s Status) Produced {
	return Produced{Status: s, Offset: -1, AppendTime: -1, Start: -1}
}

func (c Produce) apply(m *Machine) Produced {
	t, p := m.findPartition(c.Partition)
	if status := c.check(m, t, p); status.failed() {
		return NotProduced(status)
	}
	sender := c.Batch.Producer()
	if sender.idempotent() {
		if original, found := p.findOriginal(c.Batch); found {
			return original.response(p)
		}
		if status := p.checkSequence(c.Batch); status.failed() {
			return NotProduced(status)
		}
	}

	// The batch has passed all checks. The state must not be modified before this point.
	if c.Batch.Transactional() {
		txn := m.Transactions.get(c.Transaction)
		m.beginTransaction(txn)
		txn.addPartition(c.Partition)
		if !p.hasOpenTransaction(sender.ID) {
			p.Open = append(p.Open, Span{Producer: sender.ID, First: p.End})
		}
	}
	m.setWallClock(c.Time)
	offset := m.appendBatch(t, p, c.Batch)
	stored := storedBatch{Sequence: c.Batch.sequence(), Count: c.Batch.Count(), Offset: offset, AppendTime: -1}
	if t.logAppendTime {
		stored.AppendTime = m.timestamp()
	}
	if sender.idempotent() {
		producer := m.refreshProducer(p, sender)
		producer.remember(stored)
	}
	return stored.response(p)
}

// check validates everything about the command except its sequence number.
func (c Produce) check(m *Machine, t *topic, p *partition) Status {
	if p == nil {
		return Refuse(UnknownTopicOrPartition, "there is no partition %d of topic %.300q", c.Index, c.Topic)
	}
	if c.Topic == OffsetsTopic {
		return Refuse(InvalidTopic, "clients may not write to %s", c.Topic)
	}
	if int64(len(c.Batch)) > t.maxBatchBytes {
		return Refuse(MessageTooLarge,
			"the batch has %d bytes; the topic's max.message.bytes is %d", len(c.Batch), t.maxBatchBytes)
	}
	if status := c.Batch.Check(); status.failed() {
		return status
	}
	if status := c.checkContents(t); status.failed() {
		return status
	}
	if c.Batch.Transactional() {
		return c.checkTransaction(m)
	}
	if p.hasOpenTransaction(c.Batch.Producer().ID) {
		return Refuse(InvalidTxnState, "the producer has an open transaction, but the batch is not transactional")
	}
	return Status{}
}

// checkContents rejects records that violate the topic's timestamp limits, and keyless records in a
// compacted topic.
func (c Produce) checkContents(t *topic) Status {
	timed := c.Contents.Timed && !t.logAppendTime
	switch {
	case timed && c.Contents.Latest > c.Time && c.Contents.Latest-c.Time > t.maxLate:
		return Refuse(InvalidTimestamp,
			"the timestamp %d is more than message.timestamp.after.max.ms after the server's %d; use milliseconds",
			c.Contents.Latest, c.Time)
	case timed && c.Contents.Earliest < c.Time-t.maxEarly:
		return Refuse(InvalidTimestamp,
			"the timestamp %d is more than message.timestamp.before.max.ms before the server's %d",
			c.Contents.Earliest, c.Time)
	case t.compacted && c.Contents.Keyless:
		return Refuse(InvalidRecord, "the topic is compacted, so each record needs a key")
	}
	return Status{}
}

// checkTransaction rejects a batch that arrives after its transaction has ended. Such a batch would
// open a transaction in the partition that never ends, which KIP-890 calls a hanging transaction.
// The last stable offset would stop advancing, and read_committed consumers would wait forever.
func (c Produce) checkTransaction(m *Machine) Status {
	txn, code := m.findTransaction(c.Transaction, c.Batch.Producer())
	switch {
	case code == ProducerFenced:
		return Refuse(InvalidProducerEpoch,
			"the transaction has ended, or a newer producer has the same transactional ID")
	case code != noError:
		return Refuse(code, "the producer ID does not belong to the transactional ID")
	case !c.Implicit && !txn.hasPartition(c.Partition):
		return Refuse(InvalidTxnState, "the partition was not added to the transaction")
	}
	return Status{}
}
