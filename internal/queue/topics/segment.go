package topics

import (
	"time"

	"quorumlab/internal/blob"
)

// segmentBytes is the longest segment with several batches. It is far smaller than in Kafka, because a
// segment is read as a whole, and written again if it has grown since the last snapshot.
const segmentBytes = 128 << 10

// segment has consecutive batches of a partition. It is the unit of retention. It is also a blob of the
// snapshot, which the protocol may move to the disk, so a topic can be larger than the memory.
type segment struct {
	End          int64 // the offset after its last batch
	Bytes        int32
	MaxTimestamp int64         // lets a search by time skip the segment
	Opened       time.Duration // when it got its first batch
	Grown        time.Duration // when it got its last batch

	// Servers take their snapshots at different times, so these fields differ between them.
	stored     *blob.Blob // the batches at the last snapshot; nil if there were none
	fresh      []byte     // the later batches
	freshStart int64      // the offset at which those begin
	hash       uint32     // for Summary; zero if unknown
}

// hasCapacity reports whether the last segment of a partition may grow by a batch.
func (s *segment) hasCapacity(b Batch, o options, now time.Duration) bool {
	bytes := int64(s.Bytes) + int64(len(b))
	age := now - s.Opened
	if o.compacted && (age > o.compaction.rollAge || bytes > o.compaction.newestBytes) {
		return false // the last segment is never compacted, so it has to end
	}
	return o.allowsSegment(bytes, age)
}

// allowsSegment reports whether a segment may have so many bytes, from so long a time. Retention deletes whole
// segments, so each covers at most a quarter of the topic's limits. Otherwise, a steady trickle of new records
// would keep the old ones of their segment alive.
func (o options) allowsSegment(bytes int64, span time.Duration) bool {
	switch {
	case bytes > segmentBytes:
		return false
	case o.retentionBytes >= 0 && bytes > o.retentionBytes/4:
		return false
	case o.retention >= 0 && span > o.retention/4:
		return false
	}
	return true
}

// add appends a copy of a batch with a new offset, and returns the copy.
func (s *segment) add(b Batch, offset int64, now time.Duration) Batch {
	if s.fresh == nil {
		s.freshStart = offset
	}
	s.fresh = append(s.fresh, b...)
	added := Batch(s.fresh[len(s.fresh)-len(b):])
	added.putInt64(atOffset, offset)
	added.putInt32(atLeaderEpoch, 0) // partitions have no leaders of their own here

	s.End = added.End()
	s.Bytes += int32(len(added))
	s.Grown = now
	s.hash = 0
	return added
}

// minBatchBytes returns a lower bound for the size of each batch, without reading them.
func (s *segment) minBatchBytes() int {
	if s.Bytes > segmentBytes {
		return int(s.Bytes) // it is a single batch
	}
	return headerBytes
}

// bytesFrom returns batches of the segment, among them all that end after an offset.
func (s *segment) bytesFrom(offset int64) []byte {
	if s.fresh == nil {
		return s.stored.Bytes()
	}
	if s.stored == nil || offset >= s.freshStart {
		return s.fresh // a consumer at the end of the partition needs no disk
	}
	all := make([]byte, 0, s.Bytes)
	all = s.stored.AppendTo(all)
	return append(all, s.fresh...)
}

// snapshot moves the fresh batches into the segment's blob, and returns that. A segment that has not grown
// keeps its blob, so it need not be written again.
func (s *segment) snapshot() *blob.Blob {
	switch {
	case s.stored == nil:
		s.stored = blob.New(s.fresh)
	case s.fresh != nil:
		older := s.stored.Span(0, s.stored.Len())
		s.stored = blob.Compose([]blob.Span{older, blob.Memory(s.fresh)})
	}
	s.fresh = nil
	return s.stored
}
