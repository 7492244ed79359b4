package kafkaload

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/queue/topics"
)

// The service may choose when to compact, so the reference implementation does not predict which
// records are removed. Instead, it checks that each removed record was eligible for removal, and
// that a completed compaction leaves no eligible records behind.

// keptRecord is a record that was written to a log, and which is remembered even after compaction
// removes it.
type keptRecord struct {
	topics.Record
	offset    int64
	entry     *entry
	dropped   bool
	droppedAt time.Duration
}

func (k *keptRecord) aborted() bool { return k.entry.marker != nil && !k.entry.marker.commit }

func (k *keptRecord) sameKey(other *keptRecord) bool {
	return k.Key != nil && other.Key != nil && bytes.Equal(k.Key, other.Key)
}

func (t *topic) hasPolicy(policy string) bool {
	list, _ := t.settings.Get("cleanup.policy")
	return strings.Contains(list, policy)
}

func (t *topic) duration(setting string) time.Duration {
	return time.Duration(t.number(setting)) * time.Millisecond
}

// planCleanings accepts whatever log compaction plans the service returns, and learns the topic IDs
// from them.
func (r *reference) planCleanings(_ topics.PlanCleanings, got topics.DueCleanings) topics.DueCleanings {
	for _, plan := range got.Plans {
		if t := r.topics[plan.Topic]; t != nil && t.id == "" {
			t.id = plan.TopicID
		}
	}
	return got
}

func (r *reference) compact(c topics.Compact, response []byte) error {
	got, err := topics.Result(c, response)
	if err != nil || !got.Done {
		return err
	}
	l := r.log(c.Partition)
	if l == nil || l.id != c.TopicID || !l.hasPolicy("compact") {
		return fmt.Errorf("%s succeeded, but does not refer to a compacted topic", describe(c))
	}
	if err := l.compact(r.now(), c); err != nil {
		return fmt.Errorf("%s %w", describe(c), err)
	}
	return nil
}

func (l *log) compact(now time.Duration, c topics.Compact) error {
	l.retain(now) // apply retention before compaction changes the batch sizes
	stable := l.bounds(now, l.lowestStart).Stable
	for _, change := range c.Changes {
		i := slices.IndexFunc(l.entries, func(e *entry) bool { return e.offset == change.Offset })
		if i < 0 {
			return fmt.Errorf("modifies offset %d, which is not the start of a batch", change.Offset)
		}
		if l.entries[i].end <= l.lowestStart {
			continue // retention has already deleted the batch
		}
		if err := l.change(now, stable, l.entries[i], change.Batch); err != nil {
			return fmt.Errorf("at offset %d: %w", change.Offset, err)
		}
	}
	if c.Last {
		return l.checkClean(c.To, c.Expired)
	}
	return nil
}

// change replaces a batch with its compacted version, or returns an error if the compaction is not
// allowed.
func (l *log) change(now time.Duration, stable int64, e *entry, rest topics.Batch) error {
	switch {
	case e.end >= stable:
		return errors.New("modifies the last stable batch or a later batch")
	case now-e.at < l.duration("min.compaction.lag.ms"):
		return errors.New("modifies a batch that is newer than min.compaction.lag.ms")
	case len(rest) > 0 && (e.batch == nil || !rest.Intact() || rest.End() != e.end || rest.Producer() != e.producer):
		return errors.New("writes a batch with an incorrect header")
	case e.batch == nil && !l.mayDropMarker(now, e):
		return errors.New("removes a transaction marker too early")
	}
	remaining := map[int64]topics.Record{}
	if len(rest) > 0 {
		remaining = recordsByOffset(rest)
	}
	for _, k := range e.records {
		record, remains := remaining[k.offset]
		switch {
		case remains && k.dropped:
			return fmt.Errorf("restores record %d, which was already removed", k.offset)
		case remains && (!bytes.Equal(record.Key, k.Key) || !bytes.Equal(record.Value, k.Value)):
			return fmt.Errorf("modifies record %d", k.offset)
		case remains || k.dropped:
		case !l.mayDrop(now, stable, k):
			return fmt.Errorf("removes record %d, which consumers may still need", k.offset)
		default:
			k.dropped = true
			k.droppedAt = now
		}
	}
	e.rest = slices.Clone(rest)
	e.dropped = len(rest) == 0
	e.bytes = len(rest)
	return nil
}

func (l *log) mayDrop(now time.Duration, stable int64, k *keptRecord) bool {
	if k.aborted() {
		return true
	}
	earlierAreLongGone := true
	for _, other := range l.records {
		switch {
		case !k.sameKey(other) || other.aborted():
		case k.offset < other.offset && other.offset < stable:
			return true
		case other.offset < k.offset && !l.longGone(now, other):
			earlierAreLongGone = false
		}
	}
	isTombstone := k.Key != nil && k.Value == nil
	return isTombstone && earlierAreLongGone
}

func (l *log) mayDropMarker(now time.Duration, marker *entry) bool {
	return !slices.ContainsFunc(l.records, func(k *keptRecord) bool {
		if k.entry.marker != marker {
			return false
		}
		if marker.commit {
			return l.present(k)
		}
		return !l.longGone(now, k)
	})
}

// present reports whether a record is guaranteed to be still readable.
func (l *log) present(k *keptRecord) bool { return !k.dropped && k.offset >= l.highestStart }

// longGone reports whether a record was removed long enough ago that any consumer that read it has
// had time to reach the end of the log.
func (l *log) longGone(now time.Duration, k *keptRecord) bool {
	if k.offset < l.highestStart {
		return true
	}
	return k.dropped && now-k.droppedAt >= l.duration("delete.retention.ms")
}

// checkClean checks that a completed compaction has left no removable records before the offset
// end.
func (l *log) checkClean(end, expired int64) error {
	seen := map[string]bool{}
	for _, k := range l.records {
		switch {
		case !l.present(k) || k.offset >= end || k.Key == nil:
			continue
		case k.aborted():
			return fmt.Errorf("does not remove aborted record %d", k.offset)
		case seen[string(k.Key)]:
			return fmt.Errorf("leaves two records with key %q", k.Key)
		case k.Value == nil && k.offset < expired:
			return fmt.Errorf("does not remove expired tombstone %d", k.offset)
		}
		seen[string(k.Key)] = true
	}
	return nil
}
