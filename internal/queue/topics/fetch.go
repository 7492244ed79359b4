package topics

import "sort"

// Fetch reads record batches from one or more partitions. The first batch in the response may
// exceed the size limits, so that a consumer can always make progress (KIP-74).
type Fetch struct {
	query
	Committed bool  // read_committed: stop at the last stable offset
	MaxBytes  int32 // size limit for all partitions combined
	From      []Position
}

// Position specifies the offset at which to start reading a partition, and the maximum number of
// bytes to read.
type Position struct {
	Partition
	Offset   int64
	MaxBytes int32
}

// Fetched is the result of a [Fetch] for one [Position].
type Fetched struct {
	Code Code
	Bounds
	More bool // whether the size limits excluded some available batches
	// Aborted lists the aborted transactions in the fetched range, and is set only for
	// read_committed. Aborted records stay in the log, so the consumer must skip them (KIP-98).
	Aborted []Span
	// Batches contains complete batches, so the first may start before the requested offset.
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
			// The response has reached its overall size limit. Discard the few bytes of budget that
			// are left, or each remaining partition would read a segment from disk for nothing.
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

// batchBuffer collects the batches that a fetch returns for one partition.
type batchBuffer struct {
	batches    []byte
	budget     int  // maximum for len(batches)
	atLeastOne bool // accept the first batch even if it exceeds the budget
}

// fits reports whether the buffer has space for a batch of the given size.
func (b *batchBuffer) fits(bytes int) bool {
	if b.atLeastOne && b.batches == nil {
		return true
	}
	return len(b.batches)+bytes <= b.budget
}

// add appends a batch returned by [Batches]. The first batch is referenced rather than copied.
func (b *batchBuffer) add(batch Batch) {
	if b.batches == nil {
		b.batches = batch
	} else {
		b.batches = append(b.batches, batch...)
	}
}

// read adds the batches in the range [offset, end) to buffer until it is full. It returns the
// offset that follows the last batch added.
func (p *partition) read(offset, end int64, buffer *batchBuffer) (next int64) {
	next = offset
	for _, s := range p.segmentsAfter(offset) {
		// The segment may be on disk, so avoid reading it if none of its batches can fit.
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

// abortedIn returns the aborted transactions that overlap the offset range [begin, end). This
// includes transactions that started before begin, because a consumer may start reading in the
// middle of a transaction.
func (p *partition) abortedIn(begin, end int64) []Span {
	first := sort.Search(len(p.Aborted), func(i int) bool { return p.Aborted[i].Marker >= begin })
	var spans []Span
	for _, aborted := range p.Aborted[first:] {
		if aborted.First < end {
			spans = append(spans, aborted.Span)
		}
		if aborted.Stable >= end {
			break // every transaction that began before offset end had finished by this abort, so no later one overlaps
		}
	}
	return spans
}

// FindOffset implements the state machine's half of Kafka's ListOffsets request (KIP-79). It
// returns a partition's bounds and, unless Timestamp is negative, the first batch that ends after
// From and contains a record at or after Timestamp. The caller must locate the record within the
// batch, because that may require decompression.
type FindOffset struct {
	query
	Partition
	Committed bool // read_committed
	Timestamp int64
	From      int64
	// Highest requests the first batch with the highest timestamp, ignoring Timestamp (KIP-734).
	Highest bool `topics:"added"`
}

// FoundOffset is the response to [FindOffset].
type FoundOffset struct {
	Code Code
	Bounds
	Batch Batch // nil if no batch matches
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
	for b := range Batches(p.Segments[0].bytesFrom(p.Start)) { // the first segment may still contain deleted batches
		if b.End() > p.Start {
			highest = max(highest, b.MaxTimestamp())
		}
	}
	for _, s := range p.Segments[1:] {
		highest = max(highest, s.MaxTimestamp)
	}
	return highest
}

// findByTimestamp returns the first batch that ends after offset and contains a record at or after
// timestamp, or nil if there is none. Timestamps are chosen by producers and need not be sorted, so
// we cannot use binary search.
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
