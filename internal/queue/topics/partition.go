package topics

import (
	"slices"
	"sort"
	"time"
)

// partition is a log of record batches. Each record has an offset that never changes, and reading a
// record does not remove it. Retention and DeleteRecords remove records from the start of the log,
// whereas compaction can remove them anywhere.
type partition struct {
	Start    int64 // log start offset
	End      int64 // offset of the next record to be appended
	Bytes    int64 // total size of all segments
	Segments []*segment

	Producers []*producerState // sorted by ID
	// Forgotten is the highest ID of any producer whose sequence state may have been discarded.
	Forgotten int64

	Open    []Span        // ongoing transactions, sorted by first offset
	Aborted []abortedSpan // aborted transactions, sorted by marker offset

	Cleaning cleaningState `topics:"added"`
}

// Span identifies the start of a producer's transaction in a partition. The transaction extends to
// the producer's next marker, and may be interleaved with records from other producers.
type Span struct {
	Producer int64
	First    int64 // offset of the transaction's first record
}

// abortedSpan is an entry in the aborted transaction index (KIP-98). The index tells a consumer
// that a record is aborted before it reaches the abort marker, so the consumer does not need to
// buffer records.
type abortedSpan struct {
	Span
	Marker int64 // offset of the abort marker
	Stable int64 // last stable offset after the abort; lets abortedIn stop early
}

// Bounds contains a partition's log start offset, last stable offset and high watermark.
type Bounds struct {
	Start  int64
	Stable int64 // last stable offset: no open transaction has records below it
	End    int64 // high watermark
}

func (p *partition) bounds() Bounds {
	return Bounds{Start: p.Start, Stable: p.lastStableOffset(), End: p.End}
}

// lastStableOffset returns the first offset of the oldest open transaction, or the end of the log
// if there is none. Consumers receive records in offset order, so an open transaction also holds
// back all later records from read_committed consumers, even committed records (KIP-98).
func (p *partition) lastStableOffset() int64 {
	if len(p.Open) == 0 {
		return p.End
	}
	oldest := p.Open[0]
	return max(p.Start, oldest.First) // retention may have deleted the transaction's first records
}

// visibleEnd returns the offset up to which a consumer with the given isolation level may read.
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

// segmentsAfter returns the segments that end after the given offset.
func (p *partition) segmentsAfter(offset int64) []*segment {
	first := sort.Search(len(p.Segments), func(i int) bool { return p.Segments[i].End > offset })
	return p.Segments[first:]
}

// lastSegmentStart returns an offset such that all batches at or after it are in the last segment.
func (p *partition) lastSegmentStart() int64 {
	if len(p.Segments) < 2 {
		return p.Start
	}
	return p.Segments[len(p.Segments)-2].End
}

// segmentFor returns the segment to which b should be appended, starting a new segment if b does
// not fit in the last one.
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
	if int(s.Bytes) == len(added) { // the batch started a new segment, so the previous segment is complete
		m.scheduleCleaning(t, p)
	}
	m.Env.Changed(TopicWatch(t.Name))
	return added.Offset()
}

// applyRetention deletes the segments that the topic's retention settings no longer require. The
// size and age limits specify the minimum to keep, so a partition may exceed them by up to one
// segment.
func (m *Machine) applyRetention(t *topic, p *partition) {
	if t.retentionBytes >= 0 {
		p.retainBytes(t.retentionBytes)
	}
	if t.retention >= 0 {
		m.retainFor(p, t.retention)
	}
}

// retainBytes deletes the oldest segments, as long as the partition would still contain at least
// the given number of bytes.
func (p *partition) retainBytes(bytes int64) {
	for len(p.Segments) > 0 {
		oldest := p.Segments[0]
		if p.Bytes-int64(oldest.Bytes) < bytes {
			return
		}
		p.deleteBefore(oldest.End)
	}
}

// retainFor deletes the segments whose newest batch is older than the retention period.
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

// deleteBefore advances the log start offset. If the new start falls inside a segment, that segment
// is kept, but consumers can no longer fetch its earlier offsets.
func (p *partition) deleteBefore(offset int64) {
	p.Start = max(p.Start, offset)
	for len(p.Segments) > 0 && p.Segments[0].End <= offset {
		p.Bytes -= int64(p.Segments[0].Bytes)
		p.Segments[0] = nil // let the garbage collector free the segment
		p.Segments = p.Segments[1:]
	}
	for len(p.Aborted) > 0 && p.Aborted[0].Marker < offset {
		p.Aborted = p.Aborted[1:]
	}
}

// DeleteRecords deletes all records in a partition below the offset Before (KIP-107). If Before is
// -1, it deletes every record.
type DeleteRecords struct {
	Partition
	Before int64
}

// Trimmed is the response to [DeleteRecords].
type Trimmed struct {
	Code  Code
	Start int64 // new log start offset, or -1 on error
}

func (c DeleteRecords) apply(m *Machine) Trimmed {
	t, p := m.findPartition(c.Partition)
	if p == nil {
		return Trimmed{Code: UnknownTopicOrPartition, Start: -1}
	}
	if t.compacted && !t.deletes {
		return Trimmed{Code: PolicyViolation, Start: -1} // a compact-only topic must keep the latest record for each key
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
