package topics

import (
	"cmp"
	"slices"
	"time"
)

// Compact applies a [Cleaner]'s changes to a range of batches. A compaction issues these commands
// in offset order from the start of the partition, so an interrupted compaction never drops a
// tombstone while keeping the value that it deletes.
type Compact struct {
	Partition
	TopicID string
	Version int64 // must equal cleaningState.Version
	// From and To delimit the half-open range of offsets that the cleaner examined.
	From    int64
	To      int64
	Changes []Change // sorted by offset

	// Last marks the final command of a partition's compaction. The fields below are set only in
	// that command.
	Last    bool
	Expired int64 // see Plan.Expired
	// Tombstones reports whether the newly cleaned range contains a tombstone or transaction marker
	// that will need to be removed later.
	Tombstones bool
}

// Change replaces the batch at Offset with a batch that contains fewer records. If Batch is empty,
// the batch is dropped.
type Change struct {
	Offset int64
	Batch  Batch
}

// Compacted is the response to [Compact].
type Compacted struct {
	// Done reports whether the command was applied. It is false if the partition has changed since
	// the cleaning was planned, in which case the command had no effect.
	Done bool
}

func (c Compact) apply(m *Machine) Compacted {
	t, p := m.findPartition(c.Partition)
	if p == nil || t.ID != c.TopicID || p.Cleaning.Version != c.Version || !t.compacted {
		return Compacted{}
	}
	cleanable, _ := m.cleanableSegments(t, p)
	first := len(p.Segments) - len(p.segmentsAfter(c.From))
	last := len(p.Segments) - len(p.segmentsAfter(c.To-1))
	if c.From >= c.To || last >= len(cleanable) || !c.wellFormed() {
		return Compacted{}
	}

	p.rewriteSegments(t.options, first, last, c.Changes)
	p.Aborted = slices.DeleteFunc(p.Aborted, func(span abortedSpan) bool { return c.drops(span.Marker) })
	p.Cleaning.Version++
	if c.Last {
		p.Cleaning.finish(c, m.Env.Now(), t.compaction.tombstoneRetention)
	}
	m.applyRetention(t, p)
	m.scheduleCleaning(t, p)
	return Compacted{Done: true}
}

// wellFormed reports whether the changes are sorted, are within range, and contain only complete
// batches.
func (c Compact) wellFormed() bool {
	for i, change := range c.Changes {
		inOrder := i == 0 || c.Changes[i-1].Offset < change.Offset
		if !inOrder || change.Offset >= c.To {
			return false
		}
		b := change.Batch
		if len(b) > 0 && (!b.complete() || b.declaredBytes() != int64(len(b)) || b.Offset() != change.Offset) {
			return false
		}
	}
	return c.Expired <= c.To
}

// drops reports whether c removes the entire batch at the given offset.
func (c Compact) drops(offset int64) bool {
	change, found := findChange(c.Changes, offset)
	return found && len(change.Batch) == 0
}

func findChange(changes []Change, offset int64) (change Change, found bool) {
	i, found := slices.BinarySearchFunc(changes, offset, func(c Change, offset int64) int {
		return cmp.Compare(c.Offset, offset)
	})
	if !found {
		return Change{}, false
	}
	return changes[i], true
}

// rewriteSegments applies changes to the segments with indexes first to last inclusive, merging
// adjacent segments that have become small. Without merging, a compacted topic with few keys would
// accumulate segments indefinitely.
func (p *partition) rewriteSegments(o options, first, last int, changes []Change) {
	from := max(first-1, 0) // include the preceding segment, because the first rewritten segment may be merged into it
	rewritten := slices.Clone(p.Segments[from:first])
	for _, s := range p.Segments[first : last+1] {
		p.Bytes -= int64(s.Bytes)
		changes = s.rewrite(changes)
		p.Bytes += int64(s.Bytes)
		switch {
		case s.Bytes == 0:
		case len(rewritten) > 0 && rewritten[len(rewritten)-1].canMerge(s, o):
			rewritten[len(rewritten)-1].merge(s)
		default:
			rewritten = append(rewritten, s)
		}
	}
	p.Segments = slices.Replace(p.Segments, from, last+1, rewritten...)
}

// rewrite applies the changes that fall within s, and returns the changes for later segments.
func (s *segment) rewrite(changes []Change) (later []Change) {
	if len(changes) == 0 || changes[0].Offset >= s.End {
		return changes // unchanged, so the blob does not need to be read or rewritten
	}
	var kept []byte
	s.MaxTimestamp = -1
	for b := range Batches(s.bytesFrom(0)) {
		if change, found := findChange(changes, b.Offset()); found {
			b = change.Batch
		}
		if len(b) > 0 {
			kept = append(kept, b...)
			s.MaxTimestamp = max(s.MaxTimestamp, b.MaxTimestamp())
		}
	}
	s.Bytes = int32(len(kept))
	s.stored = nil
	s.fresh = kept
	s.freshStart = 0
	s.hash = 0

	for len(changes) > 0 && changes[0].Offset < s.End {
		changes = changes[1:]
	}
	return changes
}

// canMerge reports whether s and next together are within the size and age limits for one segment.
func (s *segment) canMerge(next *segment, o options) bool {
	return o.allowsSegment(int64(s.Bytes)+int64(next.Bytes), next.Grown-s.Opened)
}

// merge appends the batches of the following segment to s.
func (s *segment) merge(next *segment) {
	if s.fresh == nil {
		s.freshStart = s.End
	}
	s.fresh = append(s.fresh, next.bytesFrom(0)...)
	s.End = next.End
	s.Bytes += next.Bytes
	s.MaxTimestamp = max(s.MaxTimestamp, next.MaxTimestamp)
	s.Grown = next.Grown
	s.hash = 0
}

// finish records how far the partition has been compacted and its tombstones removed, after the
// last command of a compaction has been applied.
func (s *cleaningState) finish(last Compact, now, tombstoneRetention time.Duration) {
	if last.Tombstones && last.To > s.Clean {
		s.addHorizon(last.To, now, tombstoneRetention)
	}
	s.Clean = max(s.Clean, last.To)
	s.Expired = max(s.Expired, last.Expired)
	s.Horizons = slices.DeleteFunc(s.Horizons, func(h horizon) bool { return h.End <= s.Expired })
}

// addHorizon starts the retention period of the tombstones before offset end, which have just been
// through compaction. It rounds the start time up to a multiple of a quarter of the period, so that
// a partition needs to track only a few such times.
func (s *cleaningState) addHorizon(end int64, now, tombstoneRetention time.Duration) {
	step := max(tombstoneRetention/4, 1)
	since := (now + step - 1) / step * step
	s.Horizons = slices.DeleteFunc(s.Horizons, func(h horizon) bool { return h.Since == since })
	s.Horizons = append(s.Horizons, horizon{End: end, Since: since})
}
