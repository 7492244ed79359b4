package topics

import (
	"sort"
	"strconv"
	"time"
)

// A compacted topic is a table: it keeps the latest record of each key for ever, and may drop the earlier ones.
// A record without a value, a tombstone, deletes its key. The records that remain keep their offsets.
//
// Finding the latest records takes much time and memory, and they may be compressed. A command that did this
// would hold up all servers. So the work has three parts:
//
//   - This file decides which offsets of which partitions are due.
//   - A [Cleaner] on one server reads them like a consumer, and decides what to drop (cleaner.go).
//   - Its results go through the log in small commands, so all servers drop the same records at the same
//     point of the log (compact.go).

// compactionOptions are the settings of a compacted topic.
type compactionOptions struct {
	minLag             time.Duration // for so long, every record stays (KIP-58)
	maxLag             time.Duration // a record this old is due, whatever the ratio (KIP-354)
	dirtyRatio         float64       // the share of bytes that no cleaning has seen, at which one is due
	tombstoneRetention time.Duration

	// Kafka never compacts its newest segment, so a consumer that keeps up sees every record. Our segments
	// are far smaller. To behave alike, the newest bytes stay until they are as old as a segment can get.
	rollAge     time.Duration
	newestBytes int64
}

// maxNewestBytes limits newestBytes. With Kafka's default of 1 GiB, few topics here would ever be compacted.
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

// cleaningState is what a partition remembers of its cleanings.
type cleaningState struct {
	// Version counts the commands that have changed old records. A command that was made from another version
	// is refused, because it could bring back a record that is gone.
	Version int64
	// Clean is the offset before which each key has only one record.
	Clean int64
	// Expired is the offset before which there are no tombstones.
	Expired  int64
	Horizons []horizon // in the order of their offsets
}

// horizon says since when the tombstones before an offset are the only records of their keys. They must stay
// for some time after that. A consumer may just have read the earlier value of a key, and would keep it for
// ever if it missed the tombstone (KIP-534).
type horizon struct {
	End   int64
	Since time.Duration
}

// Plan describes a cleaning of a partition.
type Plan struct {
	Partition
	TopicID string
	Version int64
	// Start <= Clean <= End. A record between Clean and End replaces the earlier ones of its key, from Start on.
	Start int64
	Clean int64
	End   int64
	// Expired is the offset before which tombstones have stayed long enough.
	Expired int64
}

// PlanCleanings asks for the cleanings that are due.
type PlanCleanings struct{ query }

// DueCleanings is the answer to PlanCleanings.
type DueCleanings struct {
	AnyCompacted bool // there is a compacted topic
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

// settledSegments returns the segments before the one that has the last stable batch. So the fate of all their
// transactions is known. And a consumer always finds a batch that brings it to the end of what it may read.
func (p *partition) settledSegments() []*segment {
	stable := p.lastStableOffset()
	count := sort.Search(len(p.Segments), func(i int) bool { return p.Segments[i].End >= stable })
	return p.Segments[:count]
}

// cleanableSegments returns the segments that a cleaning may change, and when the next one will be old enough.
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

// expiredTombstones returns the offset before which tombstones may be dropped, and when that will grow.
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

// dirtyEnough reports whether the ripe segments have enough new records, or old enough ones. A cleaning reads
// all of these segments, so it should not run for every new record.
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

// overdueAt returns when the oldest record that no cleaning has seen reaches max.compaction.lag.ms.
func (p *partition) overdueAt(t *topic) time.Duration {
	dirty := p.segmentsAfter(p.Cleaning.Clean)
	if len(dirty) == 0 {
		return never
	}
	return dirty[0].Opened + t.compaction.maxLag
}

// scheduleCleaning makes the replicated time advance when a cleaning may become due. It would stand still in a
// cluster without clients.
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
