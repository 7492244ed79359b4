package topics

import (
	"time"

	"quorumlab/internal/consensus/blob"
)

// segmentBytes is the maximum size of a segment that contains more than one batch. It is much
// smaller than in Kafka, because we always read a whole segment, and rewrite it if it has grown
// since the last snapshot.
const segmentBytes = 128 << 10

// segment holds consecutive batches of a partition, and is the unit of retention. Each segment is
// also a separate snapshot blob that the protocol may move to disk, so a topic can be larger than
// memory.
type segment struct {
	End          int64 // offset that follows the last batch
	Bytes        int32
	MaxTimestamp int64         // lets a timestamp search skip the segment
	Opened       time.Duration // when the first batch was added
	Grown        time.Duration // when the last batch was added

	// The remaining fields differ between replicas, because servers take snapshots at different
	// times.
	stored     *blob.Blob // batches as of the last snapshot, or nil if there were none
	fresh      []byte     // batches added since the last snapshot
	freshStart int64      // offset at which fresh starts
	hash       uint32     // cached hash for Summary, or zero if not yet computed
}

// hasCapacity reports whether b can be appended to s, the last segment of its partition.
func (s *segment) hasCapacity(b Batch, o options, now time.Duration) bool {
	bytes := int64(s.Bytes) + int64(len(b))
	age := now - s.Opened
	if o.compacted && (age > o.compaction.rollAge || bytes > o.compaction.newestBytes) {
		return false // roll the segment, because the last segment is never compacted
	}
	return o.allowsSegment(bytes, age)
}

// allowsSegment reports whether a segment may have the given size and time span. Retention deletes
// whole segments, so we limit each segment to a quarter of the topic's retention limits. Otherwise,
// a steady trickle of new records would keep the old records in the same segment alive.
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

// add appends a copy of b, assigns it the given base offset, and returns the copy.
func (s *segment) add(b Batch, offset int64, now time.Duration) Batch {
	if s.fresh == nil {
		s.freshStart = offset
	}
	s.fresh = append(s.fresh, b...)
	added := Batch(s.fresh[len(s.fresh)-len(b):])
	added.putInt64(atOffset, offset)
	added.putInt32(atLeaderEpoch, 0) // partitions do not have individual leaders, so the epoch is always 0

	s.End = added.End()
	s.Bytes += int32(len(added))
	s.Grown = now
	s.hash = 0
	return added
}

// minBatchBytes returns a lower bound on the size of every batch in the segment, without reading
// the batches.
func (s *segment) minBatchBytes() int {
	if s.Bytes > segmentBytes {
		return int(s.Bytes) // an oversized segment contains a single batch
	}
	return headerBytes
}

// bytesFrom returns encoded batches from the segment, including at least all those that end after
// offset.
func (s *segment) bytesFrom(offset int64) []byte {
	if s.fresh == nil {
		return s.stored.Bytes()
	}
	if s.stored == nil || offset >= s.freshStart {
		return s.fresh // a consumer at the tail of the partition needs no disk read
	}
	all := make([]byte, 0, s.Bytes)
	all = s.stored.AppendTo(all)
	return append(all, s.fresh...)
}

// snapshot returns the segment's batches as a blob for a snapshot, adding the batches appended
// since the previous snapshot. A segment that has not grown keeps its existing blob, which does not
// need to be written to disk again.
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
