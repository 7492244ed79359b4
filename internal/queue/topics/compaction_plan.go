package topics

import (
	"sort"
	"strconv"
	"time"
)

// A compacted topic acts as a table: it keeps the latest record for each key forever, and may drop
// earlier records. A record with a null value is a tombstone, which deletes its key. Surviving
// records keep their offsets.
//
// Finding the latest record for each key takes a lot of time and memory, and may require
// decompression. Doing that inside a command would stall every server, so compaction is split into
// three steps:
//
//   - This file decides which offsets of which partitions are due for cleaning.
//   - A [Cleaner] on one server reads those offsets like a consumer and decides which records to
//     drop (cleaner.go).
//   - The cleaner sends its decisions through the log in small commands, so that all servers drop
//     the same records at the same log position (compact.go).

// compactionOptions are the settings of a compacted topic.
type compactionOptions struct {
	minLag             time.Duration // records younger than this are never compacted (KIP-58)
	maxLag             time.Duration // an uncompacted record this old triggers compaction regardless of dirtyRatio (KIP-354)
	dirtyRatio         float64       // fraction of the bytes that must be uncompacted to trigger compaction
	tombstoneRetention time.Duration

	// Kafka never compacts its active segment, so a consumer that keeps up sees every record. Our
	// segments are much smaller, so we emulate this by leaving the last newestBytes of a partition
	// uncompacted until they are rollAge old.
	rollAge     time.Duration
	newestBytes int64
}

// maxNewestBytes caps the size of a partition's tail that is left uncompacted to emulate Kafka's
// active segment. With Kafka's default segment size of 1 GiB, few of our topics would ever be
// compacted.
const maxNewestBytes = 16 << 20

func (s Settings) compactionOptions() compactionOptions {
	ratioText, _ := s.Get("min.cleanable.dirty.ratio")
	ratio, _ := strconv.ParseFloat(ratioText, 64)
	return compactionOptions{
		minLag:             s.duration("min.compaction.lag.ms"),
		maxLag:             s.duration("max.compaction.lag.ms"),
		dirtyRatio:         ratio,
		tombstoneRetention: s.duration("delete.retention.ms"),
		rollAge:            min(s.duration("segment.ms"), s.duration("max.compaction.lag.ms")),
		newestBytes:        min(s.number("segment.bytes"), maxNewestBytes),
	}
}

// cleaningState is a partition's compaction progress.
type cleaningState struct {
	// Version counts the Compact commands applied to the partition. A command based on a different
	// version is rejected, because it could resurrect a deleted record.
	Version int64
	// Clean is the offset below which each key has only one record.
	Clean int64
	// Expired is the offset below which all tombstones have been removed.
	Expired  int64
	Horizons []horizon // sorted by offset
}

// horizon records that the tombstones below offset End have been the only records for their keys
// since time Since. They must be retained for a while after that, because a consumer may just have
// read a key's earlier value and would keep it forever if it missed the tombstone (KIP-534).
type horizon struct {
	End   int64
	Since time.Duration
}

// Plan describes one compaction pass over a partition.
type Plan struct {
	Partition
	TopicID string
	Version int64
	// Start <= Clean <= End. Each record in [Clean, End) supersedes all earlier records with the
	// same key, back to Start.
	Start int64
	Clean int64
	End   int64
	// Expired is the offset below which tombstones have outlived their retention period and can be
	// dropped.
	Expired int64
}

// PlanCleanings returns a [Plan] for each partition that is due for compaction.
type PlanCleanings struct{ query }

// DueCleanings is the response to [PlanCleanings].
type DueCleanings struct {
	AnyCompacted bool // whether any topic has compaction enabled
	Plans        []Plan
}

func (PlanCleanings) apply(m *Machine) DueCleanings {
	var response DueCleanings
	for _, t := range m.Topics {
		if !t.compacted {
			continue
		}
		response.AnyCompacted = true
		for i := range t.Partitions {
			if plan, due := m.planCleaning(t, i); due {
				response.Plans = append(response.Plans, plan)
			}
		}
	}
	return response
}

func (m *Machine) planCleaning(t *topic, index int) (plan Plan, due bool) {
	p := t.Partitions[index]
	cleanable, _ := m.cleanableSegments(t, p)
	if len(cleanable) == 0 {
		return Plan{}, false
	}
	end := cleanable[len(cleanable)-1].End
	expired, _ := m.expiredTombstones(t, p)
	plan = Plan{
		Partition: Partition{Topic: t.Name, Index: int32(index)},
		TopicID:   t.ID,
		Version:   p.Cleaning.Version,
		Start:     p.Start,
		Clean:     max(p.Start, min(p.Cleaning.Clean, end)),
		End:       end,
		Expired:   min(expired, end),
	}
	return plan, plan.Expired > p.Cleaning.Expired || m.dirtyEnough(t, p, cleanable)
}

// settledSegments returns the segments that precede the segment containing the last stable batch.
// The outcome of every transaction in them is known. Leaving that last segment alone also
// guarantees that a consumer always finds a batch that advances it to the last stable offset.
func (p *partition) settledSegments() []*segment {
	stable := p.lastStableOffset()
	count := sort.Search(len(p.Segments), func(i int) bool { return p.Segments[i].End >= stable })
	return p.Segments[:count]
}

// cleanableSegments returns the segments that are old enough to be compacted, and the time at which
// the next segment will be.
func (m *Machine) cleanableSegments(t *topic, p *partition) (cleanable []*segment, next time.Duration) {
	settled := p.settledSegments()
	laterBytes := p.Bytes
	for i, s := range settled {
		laterBytes -= int64(s.Bytes)
		cleanableAt := s.Grown + t.compaction.minLag
		if s.End > p.Cleaning.Clean && laterBytes < t.compaction.newestBytes {
			cleanableAt = max(cleanableAt, s.Opened+t.compaction.rollAge)
		}
		if !m.passed(cleanableAt) {
			return settled[:i], cleanableAt
		}
	}
	return settled, never
}

// expiredTombstones returns the offset below which tombstones may be dropped, and the time at which
// that offset will next advance.
func (m *Machine) expiredTombstones(t *topic, p *partition) (end int64, next time.Duration) {
	end = p.Cleaning.Expired
	for _, h := range p.Cleaning.Horizons {
		deadline := h.Since + t.compaction.tombstoneRetention
		if !m.passed(deadline) {
			return end, deadline
		}
		end = h.End
	}
	return end, never
}

// dirtyEnough reports whether a partition's eligible segments are worth compacting. They are if
// their uncompacted data is a large enough fraction of the total, or is old enough. Compaction
// reads all of these segments, so it should not run for every new record.
func (m *Machine) dirtyEnough(t *topic, p *partition, cleanable []*segment) bool {
	var total, dirty int64
	for _, s := range cleanable {
		total += int64(s.Bytes)
		if s.End > p.Cleaning.Clean {
			dirty += int64(s.Bytes)
		}
	}
	if dirty == 0 {
		return false
	}
	return m.passed(p.overdueAt(t)) || float64(dirty)/float64(total) >= t.compaction.dirtyRatio
}

// overdueAt returns the time at which the oldest uncleaned record reaches max.compaction.lag.ms.
func (p *partition) overdueAt(t *topic) time.Duration {
	dirty := p.segmentsAfter(p.Cleaning.Clean)
	if len(dirty) == 0 {
		return never
	}
	return dirty[0].Opened + t.compaction.maxLag
}

// scheduleCleaning schedules a deadline for the next time at which compaction may become due.
// Without it, the replicated clock would not advance in a cluster that has no clients.
func (m *Machine) scheduleCleaning(t *topic, p *partition) {
	if !t.compacted {
		return
	}
	_, nextCleanable := m.cleanableSegments(t, p)
	_, expires := m.expiredTombstones(t, p)
	m.schedule(min(nextCleanable, expires))
	if overdue := p.overdueAt(t); !m.passed(overdue) {
		m.schedule(overdue)
	}
}
