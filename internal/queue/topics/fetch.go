package topics

import "sort"

// Fetch reads batches. The first batch of the answer may exceed the limits, so that a consumer
// always makes progress (KIP-74).
type Fetch struct {
	query
	Committed bool  // read_committed: only up to the last stable offset
	MaxBytes  int32 // for all partitions together
	From      []Position
}

// Position is where to read a partition.
type Position struct {
	Partition
	Offset   int64
	MaxBytes int32
}

// Fetched is the answer for one Position.
type Fetched struct {
	Code Code
	Bounds
	More bool // the limits have left something out
	// Aborted is set with read_committed. The records of aborted transactions stay in the log, and the
	// consumer has to skip them (KIP-98).
	Aborted []Span
	// Batches are whole, so the first may begin before the offset.
	Batches []byte
}

func (c Fetch) apply(m *Machine) []Fetched {
	responses := make([]Fetched, len(c.From))
	budget := int(c.MaxBytes)
	nothingYet := true
	for i, from := range c.From {
		buffer := batchBuffer{budget: min(budget, int(from.MaxBytes)), atLeastOne: nothingYet}
		response := c.fetchPartition(m, from, &buffer)
		responses[i] = response

		if response.More && budget <= int(from.MaxBytes) {
			// The limit of the whole answer was reached. With the few bytes that are left, each
			// further partition would read a segment from the disk in vain.
			budget = 0
		}
		budget -= len(response.Batches)
		if len(response.Batches) > 0 {
			nothingYet = false
		}
	}
	return responses
}

func (c Fetch) fetchPartition(m *Machine, from Position, buffer *batchBuffer) Fetched {
	_, p := m.findPartition(from.Partition)
	if p == nil {
		return Fetched{Code: UnknownTopicOrPartition, Bounds: Bounds{Start: -1, Stable: -1, End: -1}}
	}
	bounds := p.bounds()
	if from.Offset < bounds.Start || from.Offset > bounds.End {
		return Fetched{Code: OffsetOutOfRange, Bounds: bounds}
	}
	end := bounds.visibleEnd(c.Committed)
	next := p.read(from.Offset, end, buffer)
	response := Fetched{Bounds: bounds, More: next < end, Batches: buffer.batches}
	if c.Committed && len(response.Batches) > 0 {
		response.Aborted = p.abortedIn(from.Offset, next)
	}
	return response
}

// batchBuffer collects the batches of one partition for a fetch.
type batchBuffer struct {
	batches    []byte
	budget     int  // the limit for len(batches)
	atLeastOne bool // the first batch fits, whatever its size
}

// fits reports whether the buffer can take a batch of a size.
func (b *batchBuffer) fits(bytes int) bool {
	if b.atLeastOne && b.batches == nil {
		return true
	}
	return len(b.batches)+bytes <= b.budget
}

// add adds a batch from [Batches]. A single batch is not copied.
func (b *batchBuffer) add(batch Batch) {
	if b.batches == nil {
		b.batches = batch
	} else {
		b.batches = append(b.batches, batch...)
	}
}

// read adds the batches from an offset up to end to a buffer, as long as they fit. It returns the offset
// after them.
func (p *partition) read(offset, end int64, buffer *batchBuffer) (next int64) {
	next = offset
	for _, s := range p.segmentsAfter(offset) {
		// The segment may be on the disk, so don't open it if no batch of it can fit.
		if next >= end || !buffer.fits(s.minBatchBytes()) {
			return next
		}
		for batch := range Batches(s.bytesFrom(next)) {
			if batch.End() <= next {
				continue
			}
			if next >= end || !buffer.fits(len(batch)) {
				return next
			}
			buffer.add(batch)
			next = batch.End()
		}
	}
	return next
}

// abortedIn returns the aborted transactions that overlap the offsets from begin up to end. That includes
// those that began earlier, because a consumer may start to read in the middle of a transaction.
func (p *partition) abortedIn(begin, end int64) []Span {
	first := sort.Search(len(p.Aborted), func(i int) bool { return p.Aborted[i].Marker >= begin })
	var spans []Span
	for _, aborted := range p.Aborted[first:] {
		if aborted.First < end {
			spans = append(spans, aborted.Span)
		}
		if aborted.Stable >= end {
			break // no transaction that began before end was still open, so no later one overlaps
		}
	}
	return spans
}

// FindOffset asks for the bounds of a partition. Unless Timestamp is negative, it also asks for the
// first batch that ends after From and has a record of that time or later. The caller finds the record
// in the batch, because that may need decompression. Together they answer Kafka's ListOffsets (KIP-79).
type FindOffset struct {
	query
	Partition
	Committed bool // read_committed
	Timestamp int64
	From      int64
	// Highest asks for the first batch with the highest timestamp instead (KIP-734).
	Highest bool `topics:"added"`
}

// FoundOffset is the answer to FindOffset.
type FoundOffset struct {
	Code Code
	Bounds
	Batch Batch // nil if there is none
}

func (c FindOffset) apply(m *Machine) FoundOffset {
	_, p := m.findPartition(c.Partition)
	if p == nil {
		return FoundOffset{Code: UnknownTopicOrPartition}
	}
	bounds := p.bounds()
	timestamp := c.Timestamp
	if c.Highest {
		timestamp = p.highestTimestamp()
	}
	if timestamp < 0 {
		return FoundOffset{Bounds: bounds}
	}
	batch := p.findByTimestamp(timestamp, max(c.From, p.Start))
	if batch == nil || batch.End() > bounds.visibleEnd(c.Committed) {
		return FoundOffset{Bounds: bounds}
	}
	return FoundOffset{Bounds: bounds, Batch: batch}
}

// highestTimestamp returns the highest timestamp of any batch, or -1.
func (p *partition) highestTimestamp() int64 {
	highest := int64(-1)
	if len(p.Segments) == 0 {
		return highest
	}
	for b := range Batches(p.Segments[0].bytesFrom(p.Start)) { // it may have batches that are deleted
		if b.End() > p.Start {
			highest = max(highest, b.MaxTimestamp())
		}
	}
	for _, s := range p.Segments[1:] {
		highest = max(highest, s.MaxTimestamp)
	}
	return highest
}

// findByTimestamp returns the first batch that ends after an offset and has a record of a time or later, or
// nil. Producers choose their timestamps, so these are not sorted, and a binary search would be wrong.
func (p *partition) findByTimestamp(timestamp, offset int64) Batch {
	for _, s := range p.segmentsAfter(offset) {
		if s.MaxTimestamp < timestamp {
			continue
		}
		for batch := range Batches(s.bytesFrom(offset)) {
			if batch.End() > offset && batch.MaxTimestamp() >= timestamp {
				return batch
			}
		}
	}
	return nil
}
