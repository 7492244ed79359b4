package topics

import (
	"cmp"
	"slices"
	"time"
)

// Compact applies what a [Cleaner] has decided for a few batches. The commands of a cleaning go through the
// partition from its start. So a cleaning that stops halfway has never dropped a tombstone before the value
// that it deletes.
type Compact struct {
	Partition
	TopicID string
	Version int64 // see cleaningState
	// The cleaner has read the offsets from From up to To.
	From    int64
	To      int64
	Changes []Change // in the order of their offsets

	// The other fields are set in the last command of a cleaning.
	Last    bool
	Expired int64 // see Plan
	// Tombstones says that the newly cleaned records include a tombstone or a marker, which expire later.
	Tombstones bool
}

// Change replaces the batch at an offset by one with fewer records. An empty Batch drops it.
type Change struct {
	Offset int64
	Batch  Batch
}

// Compacted is the answer to Compact.
type Compacted struct {
	// Done is false if the partition has changed since the cleaning was planned. Then nothing has happened.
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

// wellFormed reports whether the changes are in order and in range, and have whole batches.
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

// drops reports whether the command drops the batch at an offset.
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

// rewriteSegments applies changes to the segments from index first to last. Neighbours that have become small
// are joined. Otherwise, a table with few keys would have more and more segments.
func (p *partition) rewriteSegments(o options, first, last int, changes []Change) {
	from := max(first-1, 0) // the segment before can take in the first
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

// rewrite applies the changes that concern a segment, and returns those for later segments.
func (s *segment) rewrite(changes []Change) (later []Change) {
	if len(changes) == 0 || changes[0].Offset >= s.End {
		return changes // it keeps its blob, and need not be read or written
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

// canMerge reports whether a segment and the next one may become one.
func (s *segment) canMerge(next *segment, o options) bool {
	return o.allowsSegment(int64(s.Bytes)+int64(next.Bytes), next.Grown-s.Opened)
}

// merge appends the batches of the next segment.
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

// finish notes the end of a cleaning.
func (s *cleaningState) finish(last Compact, now, tombstoneRetention time.Duration) {
	if last.Tombstones && last.To > s.Clean {
		s.addHorizon(last.To, now, tombstoneRetention)
	}
	s.Clean = max(s.Clean, last.To)
	s.Expired = max(s.Expired, last.Expired)
	s.Horizons = slices.DeleteFunc(s.Horizons, func(h horizon) bool { return h.End <= s.Expired })
}

// addHorizon rounds the time up to a quarter of a tombstone's life, so that a partition has only a few horizons.
func (s *cleaningState) addHorizon(end int64, now, tombstoneRetention time.Duration) {
	step := max(tombstoneRetention/4, 1)
	since := (now + step - 1) / step * step
	s.Horizons = slices.DeleteFunc(s.Horizons, func(h horizon) bool { return h.Since == since })
	s.Horizons = append(s.Horizons, horizon{End: end, Since: since})
}
