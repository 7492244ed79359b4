package topics

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// A producer that receives no response cannot know whether its batch was stored, so it retries. An
// idempotent producer assigns sequence numbers to its records, separately for each partition and
// starting at zero in each epoch. A partition stores a batch only if it has the next expected
// sequence number, so retries can neither duplicate nor reorder batches (KIP-98).

// Producer identifies one incarnation of an idempotent producer. A higher epoch fences all lower
// epochs, whose requests are rejected from then on.
type Producer struct {
	ID    int64
	Epoch int16
}

// NoProducer represents a producer that is not idempotent or does not have an ID yet.
var NoProducer = Producer{ID: -1, Epoch: -1}

func (p Producer) idempotent() bool { return p.ID >= 0 }

const (
	// recentBatches is the number of batches per producer that a partition tracks for
	// deduplication. Kafka's idempotent producers have at most five batches in flight, and may
	// retry any of them.
	recentBatches = 5
	// producerLifetime is how long a partition keeps the state of an idle producer.
	producerLifetime = 24 * time.Hour
)

// producerState is a partition's deduplication state for one producer.
type producerState struct {
	Producer
	Deadline time.Duration // when this state expires
	Recent   []storedBatch // recent batches in this epoch, oldest first
}

// storedBatch holds enough information about a batch to recognise a retry and return the original
// response.
type storedBatch struct {
	Sequence   int32
	Count      int32
	Offset     int64
	AppendTime int64
}

func (b storedBatch) response(p *partition) Produced {
	return Produced{Offset: b.Offset, AppendTime: b.AppendTime, Start: p.Start}
}

func (s *producerState) remember(b storedBatch) {
	s.Recent = append(s.Recent, b)
	if len(s.Recent) > recentBatches {
		s.Recent = slices.Delete(s.Recent, 0, 1)
	}
}

// nextSequence returns the sequence number expected for the next batch in this epoch.
func (s *producerState) nextSequence() int32 {
	if len(s.Recent) == 0 {
		return 0
	}
	last := s.Recent[len(s.Recent)-1]
	return (last.Sequence + last.Count) & math.MaxInt32 // sequence numbers wrap around to zero
}

// searchProducer returns the index of a producer in p.Producers, or the index at which to insert
// it.
func (p *partition) searchProducer(id int64) (index int, found bool) {
	return slices.BinarySearchFunc(p.Producers, id, func(s *producerState, id int64) int {
		return cmp.Compare(s.ID, id)
	})
}

// findProducer returns the state of the producer with the given ID, or nil if there is none.
func (p *partition) findProducer(id int64) *producerState {
	if i, found := p.searchProducer(id); found {
		return p.Producers[i]
	}
	return nil
}

// findOriginal reports whether b is a retry of a recent batch, and if so returns that batch.
func (p *partition) findOriginal(b Batch) (original storedBatch, found bool) {
	sender := b.Producer()
	known := p.findProducer(sender.ID)
	if known == nil || known.Epoch != sender.Epoch {
		return storedBatch{}, false
	}
	for _, recent := range known.Recent {
		if recent.Sequence == b.sequence() && recent.Count == b.Count() {
			return recent, true
		}
	}
	return storedBatch{}, false
}

// checkSequence rejects a batch that has a stale epoch or does not have its producer's next
// sequence number.
func (p *partition) checkSequence(b Batch) Status {
	sender := b.Producer()
	known := p.findProducer(sender.ID)
	var next int32
	switch {
	case known == nil && sender.ID <= p.Forgotten:
		// We may have discarded this producer's state, so we must accept any sequence number.
		return Status{}
	case known == nil:
		// Kafka accepts any sequence number from an unknown producer. We require zero, because if
		// the second batch arrived first and were stored, the first batch could never be stored.
		next = 0
	case sender.Epoch < known.Epoch:
		return Refuse(InvalidProducerEpoch,
			"the batch has epoch %d, but the producer has reached %d", sender.Epoch, known.Epoch)
	case sender.Epoch > known.Epoch:
		next = 0
	default:
		next = known.nextSequence()
	}
	if b.sequence() != next {
		return Refuse(OutOfOrderSequenceNumber, "the batch has sequence number %d; the next is %d", b.sequence(), next)
	}
	return Status{}
}

// refreshProducer records that partition p has stored a batch or marker from sender, updating the
// producer's epoch and expiry time. It returns the producer's state.
func (m *Machine) refreshProducer(p *partition, sender Producer) *producerState {
	s := p.findProducer(sender.ID)
	if s == nil {
		s = p.addProducer(sender)
	}
	if sender.Epoch > s.Epoch {
		s.Epoch = sender.Epoch
		s.Recent = nil
	}
	s.Deadline = m.newDeadline(producerLifetime)
	return s
}

// addProducer adds state for a new producer. If the partition already tracks maxProducers
// producers, it evicts the least recently active.
func (p *partition) addProducer(sender Producer) *producerState {
	if len(p.Producers) >= maxProducers {
		oldest := slices.MinFunc(p.Producers, func(a, b *producerState) int {
			return cmp.Compare(a.Deadline, b.Deadline)
		})
		p.forgetProducers(func(s *producerState) bool { return s == oldest })
	}
	s := &producerState{Producer: sender}
	i, _ := p.searchProducer(sender.ID)
	p.Producers = slices.Insert(p.Producers, i, s)
	return s
}

// forgetProducers discards the state of the producers for which match returns true. These producers
// may return, so checkSequence must be able to tell them from new producers. Because IDs only
// increase, it is enough to record the highest discarded ID.
func (p *partition) forgetProducers(match func(*producerState) bool) {
	for _, s := range p.Producers {
		if match(s) {
			p.Forgotten = max(p.Forgotten, s.ID)
		}
	}
	p.Producers = slices.DeleteFunc(p.Producers, match)
}

func (m *Machine) expireProducers(p *partition) {
	p.forgetProducers(func(s *producerState) bool { return m.passed(s.Deadline) })
	for _, s := range p.Producers {
		m.schedule(s.Deadline)
	}
}
