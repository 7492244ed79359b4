package topics

// Produce appends a batch to a partition. If it repeats one of the producer's last five batches,
// it gets the same answer and has no effect.
type Produce struct {
	Partition
	Transaction string // the transactional ID, if the batch belongs to a transaction
	// Implicit adds the partition to the transaction, without AddToTransaction (KIP-890).
	Implicit bool
	Time     int64 // the server's clock, in Unix milliseconds
	Batch    Batch
	// Contents tells what the server has found in the batch. Without it, the records are not checked.
	Contents Contents `topics:"added"`
}

// Contents is what the state machine needs to know about the records of a batch, which it doesn't open.
type Contents struct {
	Keyless bool // a record has no key
	// Timed is false if no record has a timestamp. Otherwise, these are the lowest and the highest.
	Timed    bool
	Earliest int64
	Latest   int64
}

// Produced is the answer to Produce.
type Produced struct {
	Status
	Offset     int64 // of the first record
	AppendTime int64 // -1 unless the topic uses LogAppendTime
	Start      int64 // of the partition
}

// NotProduced returns the answer for a refused batch.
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

	// The batch is accepted. Nothing has changed before this line.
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

// check checks everything except the sequence number.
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

// checkContents refuses records that don't suit the topic.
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

// checkTransaction refuses a batch that arrives after the end of its transaction. Such a batch would open a
// transaction in the partition that nothing ends. The last stable offset would then never advance, and
// consumers with read_committed would wait forever. KIP-890 calls that a hanging transaction.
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
