package topics

import (
	"slices"
	"sort"
	"time"
)

// partition is a log of batches. Each record has an offset, which never changes. Reading a record doesn't
// remove it. Retention and DeleteRecords do, from the front, and compaction does anywhere.
type partition struct {
	Start    int64 // the offset of the oldest record that is kept
	End      int64 // the offset that the next record gets
	Bytes    int64 // of all segments
	Segments []*segment

	Producers []*producerState // sorted by ID
	// Forgotten is the highest ID of a producer whose sequence may have been forgotten.
	Forgotten int64

	Open    []Span        // the ongoing transactions, in the order of their first offsets
	Aborted []abortedSpan // in the order of their markers

	Cleaning cleaningState `topics:"added"`
}

// Span is where the transaction of a producer begins in a partition. It lasts until the producer's next
// marker, and records of other producers may lie in between.
type Span struct {
	Producer int64
	First    int64 // the offset of its first record
}

// abortedSpan is an entry in the index of aborted transactions (KIP-98). With the index, a consumer learns
// that a record is aborted before it has read the marker, so it needs no buffer.
type abortedSpan struct {
	Span
	Marker int64 // the offset of the abort marker
	Stable int64 // the last stable offset after the marker; it tells a search where to stop
}

// Bounds are the offsets that limit a partition.
type Bounds struct {
	Start  int64
	Stable int64 // the last stable offset: no open transaction has records before it
	End    int64 // the high watermark
}

func (p *partition) bounds() Bounds {
	return Bounds{Start: p.Start, Stable: p.lastStableOffset(), End: p.End}
}

// lastStableOffset returns where the oldest open transaction begins. Consumers get records in the order of
// their offsets, so that transaction also holds back all later records, even committed ones (KIP-98).
func (p *partition) lastStableOffset() int64 {
	if len(p.Open) == 0 {
		return p.End
	}
	oldest := p.Open[0]
	return max(p.Start, oldest.First) // retention may have deleted its first records
}

// visibleEnd returns the offset up to which a consumer may read.
func (b Bounds) visibleEnd(readCommitted bool) int64 {
	if readCommitted {
		return b.Stable
	}
	return b.End
}

// openIndex returns the index of a producer's transaction in Open, or -1.
func (p *partition) openIndex(producerID int64) int {
	return slices.IndexFunc(p.Open, func(s Span) bool { return s.Producer == producerID })
}

func (p *partition) hasOpenTransaction(producerID int64) bool { return p.openIndex(producerID) >= 0 }

// segmentsAfter returns the segments that end after an offset.
func (p *partition) segmentsAfter(offset int64) []*segment {
	first := sort.Search(len(p.Segments), func(i int) bool { return p.Segments[i].End > offset })
	return p.Segments[first:]
}

// lastSegmentStart returns an offset from which on all batches are in the last segment.
func (p *partition) lastSegmentStart() int64 {
	if len(p.Segments) < 2 {
		return p.Start
	}
	return p.Segments[len(p.Segments)-2].End
}

// segmentFor returns the last segment if it has room for a batch. Otherwise, it adds a new one.
func (p *partition) segmentFor(b Batch, o options, now time.Duration) *segment {
	if len(p.Segments) > 0 {
		last := p.Segments[len(p.Segments)-1]
		if last.hasCapacity(b, o, now) {
			return last
		}
	}
	s := &segment{Opened: now, MaxTimestamp: -1}
	p.Segments = append(p.Segments, s)
	return s
}

// appendBatch appends a copy of a batch to a partition, and returns the offset of its first record.
func (m *Machine) appendBatch(t *topic, p *partition, b Batch) (offset int64) {
	now := m.Env.Now()
	s := p.segmentFor(b, t.options, now)
	added := s.add(b, p.End, now)
	if t.logAppendTime {
		added.setAttribute(logAppendTimeBit)
		added.SetMaxTimestamp(m.timestamp())
	}
	s.MaxTimestamp = max(s.MaxTimestamp, added.MaxTimestamp())
	p.End = added.End()
	p.Bytes += int64(len(added))

	m.applyRetention(t, p)
	if int(s.Bytes) == len(added) { // it has begun a segment, so the one before is complete
		m.scheduleCleaning(t, p)
	}
	m.Env.Changed(TopicWatch(t.Name))
	return added.Offset()
}

// applyRetention deletes the segments that the topic's settings no longer require. Both limits are
// promises of what is kept at least, so a partition may have up to one segment more.
func (m *Machine) applyRetention(t *topic, p *partition) {
	if t.retentionBytes >= 0 {
		p.retainBytes(t.retentionBytes)
	}
	if t.retention >= 0 {
		m.retainFor(p, t.retention)
	}
}

// retainBytes deletes old segments as long as enough bytes remain without them.
func (p *partition) retainBytes(bytes int64) {
	for len(p.Segments) > 0 {
		oldest := p.Segments[0]
		if p.Bytes-int64(oldest.Bytes) < bytes {
			return
		}
		p.deleteBefore(oldest.End)
	}
}

// retainFor deletes the segments in which even the newest batch has been kept long enough.
func (m *Machine) retainFor(p *partition, retention time.Duration) {
	for len(p.Segments) > 0 {
		oldest := p.Segments[0]
		deadline := oldest.Grown + retention
		if !m.passed(deadline) {
			m.schedule(deadline)
			return
		}
		p.deleteBefore(oldest.End)
	}
}

// deleteBefore moves the start of the partition. If that is inside a segment, the segment stays, but
// consumers can no longer ask for its earlier offsets.
func (p *partition) deleteBefore(offset int64) {
	p.Start = max(p.Start, offset)
	for len(p.Segments) > 0 && p.Segments[0].End <= offset {
		p.Bytes -= int64(p.Segments[0].Bytes)
		p.Segments[0] = nil // or the slice's array would keep the batches in memory
		p.Segments = p.Segments[1:]
	}
	for len(p.Aborted) > 0 && p.Aborted[0].Marker < offset {
		p.Aborted = p.Aborted[1:]
	}
}

// DeleteRecords deletes the records before an offset, or all if it is -1 (KIP-107).
type DeleteRecords struct {
	Partition
	Before int64
}

// Trimmed is the answer to DeleteRecords.
type Trimmed struct {
	Code  Code
	Start int64 // of the partition, or -1 after an error
}

func (c DeleteRecords) apply(m *Machine) Trimmed {
	t, p := m.findPartition(c.Partition)
	if p == nil {
		return Trimmed{Code: UnknownTopicOrPartition, Start: -1}
	}
	if t.compacted && !t.deletes {
		return Trimmed{Code: PolicyViolation, Start: -1} // it has promised to keep a record of each key
	}
	before := c.Before
	if before == -1 {
		before = p.End
	}
	if before < 0 || before > p.End {
		return Trimmed{Code: OffsetOutOfRange, Start: -1}
	}
	p.deleteBefore(before)
	return Trimmed{Start: p.Start}
}
