package topics

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// A producer that gets no answer can't know whether its batch was stored, so it sends the batch again.
// An idempotent producer numbers its records for each partition, beginning at zero in each epoch. The
// partition stores a batch only if it has the next sequence number. So a retry causes no duplicate, and no
// batch overtakes an earlier one (KIP-98).

// Producer is an incarnation of an idempotent producer. A higher epoch fences the lower ones: their
// requests are refused from then on.
type Producer struct {
	ID    int64
	Epoch int16
}

// NoProducer stands for a producer that isn't idempotent, or has no ID yet.
var NoProducer = Producer{ID: -1, Epoch: -1}

func (p Producer) idempotent() bool { return p.ID >= 0 }

const (
	// recentBatches is how many batches of a producer a partition remembers. Kafka's idempotent
	// producers have at most five in flight, and may repeat any of them.
	recentBatches = 5
	// producerLifetime is how long a partition remembers a silent producer.
	producerLifetime = 24 * time.Hour
)

// producerState is what a partition remembers of a producer.
type producerState struct {
	Producer
	Deadline time.Duration // when it is forgotten
	Recent   []storedBatch // of this epoch, the oldest first
}

// storedBatch has enough of a batch to recognize a retry, and to give it the same answer.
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

// nextSequence returns the sequence number that the next batch of this epoch must have.
func (s *producerState) nextSequence() int32 {
	if len(s.Recent) == 0 {
		return 0
	}
	last := s.Recent[len(s.Recent)-1]
	return (last.Sequence + last.Count) & math.MaxInt32 // after the highest int32 comes zero
}

// searchProducer returns the index that a producer has in Producers, or would have.
func (p *partition) searchProducer(id int64) (index int, found bool) {
	return slices.BinarySearchFunc(p.Producers, id, func(s *producerState, id int64) int {
		return cmp.Compare(s.ID, id)
	})
}

// findProducer returns the state of a producer, or nil.
func (p *partition) findProducer(id int64) *producerState {
	if i, found := p.searchProducer(id); found {
		return p.Producers[i]
	}
	return nil
}

// findOriginal returns the stored batch of which b is a retry.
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

// checkSequence refuses a batch unless it is the next one of its producer.
func (p *partition) checkSequence(b Batch) Status {
	sender := b.Producer()
	known := p.findProducer(sender.ID)
	var next int32
	switch {
	case known == nil && sender.ID <= p.Forgotten:
		// The producer may have written here long ago, so any number may be the right one.
		return Status{}
	case known == nil:
		// Kafka accepts any number here. But if the second batch overtakes the first and is stored,
		// the first can never be.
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

// refreshProducer notes that a partition has stored a batch or a marker of a producer, and returns the
// producer's state.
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

// addProducer adds a new producer. At the limit, it replaces the one that has been silent for longest.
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

// forgetProducers removes the chosen producers. They may return, so checkSequence must be able to tell them
// from new ones. IDs only grow, so one number is enough for that.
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
