package kafkaload

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"time"

	"quorumlab/internal/queue/topics"
)

// log is the reference implementation of a partition.
type log struct {
	*topic
	entries []*entry
	records []*keptRecord // records from all entries
	// The service may choose when retention deletes a batch, so we know only that the log's start
	// offset is between lowestStart and highestStart.
	lowestStart, highestStart int64
	olderProducers            int64 // producers up to this ID may have written to a deleted topic with the same name
}

// entry is a record batch, or a marker that ends a transaction.
type entry struct {
	batch       topics.Batch // as sent by the producer; nil for a marker
	producer    topics.Producer
	commit      bool // for a marker, whether the transaction committed
	offset, end int64
	bytes       int
	at          time.Duration
	swept       time.Duration // when the service last looked for idle producers to forget, before this entry
	timestamp   int64
	appendTime  int64  // -1 unless the topic uses LogAppendTime
	marker      *entry // marker that ended this batch's transaction

	records []*keptRecord
	rest    topics.Batch // compacted batch, if compaction has modified it
	dropped bool         // removed entirely by compaction
}

func (e *entry) open() bool { return e.batch != nil && e.batch.Transactional() && e.marker == nil }

// matches reports whether the fetched batch b is a correct copy of the entry.
func (e *entry) matches(b topics.Batch) bool {
	if len(e.rest) > 0 {
		return bytes.Equal(b, e.rest)
	}
	if len(b) != e.bytes || !b.Intact() || b.Offset() != e.offset || b.End() != e.end || b.Producer() != e.producer || b.MaxTimestamp() != e.timestamp {
		return false
	}
	if e.batch == nil {
		return b.Control() && commits(b) == e.commit
	}
	return !b.Control() && b.Transactional() == e.batch.Transactional() && bytes.Equal(b.Payload(), e.batch.Payload())
}

func (l *log) end() int64 {
	if len(l.entries) == 0 {
		return 0
	}
	return l.entries[len(l.entries)-1].end
}

func (t *topic) number(setting string) int64 {
	text, _ := t.settings.Get(setting)
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// markerBytes is the encoded size of a batch that contains a transaction marker.
const markerBytes = 78

func (l *log) append(now time.Duration, e *entry) {
	e.offset = l.end()
	e.end = l.end() + 1
	e.bytes = markerBytes
	e.at = now
	e.timestamp = now.Milliseconds()
	e.appendTime = -1
	if e.batch != nil {
		e.end, e.bytes = e.offset+int64(e.batch.Count()), len(e.batch)
		if kind, _ := l.settings.Get("message.timestamp.type"); kind == "LogAppendTime" {
			e.appendTime = e.timestamp
		} else {
			e.timestamp = e.batch.MaxTimestamp()
		}
		for i, record := range records(e.batch) {
			e.records = append(e.records, &keptRecord{Record: record, offset: e.offset + int64(i), entry: e})
		}
	}
	l.entries = append(l.entries, e)
	l.records = append(l.records, e.records...)
}

// retain updates the range of valid start offsets. A batch may be deleted once it exceeds a
// retention limit, and must be deleted once it exceeds the limit by 25%.
func (l *log) retain(now time.Duration) {
	if !l.hasPolicy("delete") {
		return
	}
	age, size := time.Duration(l.number("retention.ms"))*time.Millisecond, l.number("retention.bytes")
	var later int64 // total size of the later entries, in bytes
	for _, e := range slices.Backward(l.entries) {
		if age >= 0 && now-e.at >= age || size >= 0 && later >= size {
			l.highestStart = max(l.highestStart, e.end)
		}
		if !l.reconfigured && !e.dropped && (age >= 0 && now-e.at >= age+age/4 || size >= 0 && later >= size+size/4) {
			l.lowestStart = max(l.lowestStart, e.end)
		}
		later += int64(e.bytes)
	}
}

// bounds returns the start, last stable and end offsets that the service should report for the log.
// Retention allows a range of start offsets, so it picks the valid one closest to start, the offset
// that the service actually reported.
func (l *log) bounds(now time.Duration, start int64) topics.Bounds {
	l.retain(now)
	l.lowestStart = min(max(start, l.lowestStart), l.highestStart)
	b := topics.Bounds{Start: l.lowestStart, Stable: l.end(), End: l.end()}
	if i := slices.IndexFunc(l.entries, (*entry).open); i >= 0 {
		b.Stable = max(b.Start, l.entries[i].offset)
	}
	return b
}

// remembered returns a producer's entries, newest first, since it was last idle for a day. It also
// returns the highest ID of any producer that has been idle for that long.
func (l *log) remembered(now time.Duration, id int64) (own []*entry, forgotten int64) {
	next, gone := map[int64]time.Duration{}, false
	for _, e := range slices.Backward(l.entries) {
		later, ok := next[e.producer.ID]
		if !ok {
			later = now
		}
		next[e.producer.ID] = e.swept
		if later-e.at >= day {
			forgotten, gone = max(forgotten, e.producer.ID), gone || e.producer.ID == id
		}
		if e.producer.ID == id && !gone {
			own = append(own, e)
		}
	}
	return own, forgotten
}

// checkSequence validates a batch's sequence number (KIP-98). It returns the original entry if the
// batch is a duplicate, or an error code if the batch is out of order or has a stale epoch.
func (l *log) checkSequence(now time.Duration, b topics.Batch) (*entry, topics.Code) {
	sender := b.Producer()
	own, forgotten := l.remembered(now, sender.ID)
	if sender.ID < 0 || len(own) == 0 && sender.ID <= max(forgotten, l.olderProducers) {
		return nil, 0
	}
	if slices.ContainsFunc(own, func(e *entry) bool { return e.producer.Epoch > sender.Epoch }) {
		return nil, topics.InvalidProducerEpoch
	}
	own = slices.DeleteFunc(own, func(e *entry) bool { return e.batch == nil || e.producer != sender })
	for _, e := range own[:min(5, len(own))] {
		if sequence(e.batch) == sequence(b) && e.batch.Count() == b.Count() {
			return e, 0
		}
	}
	if len(own) == 0 && sequence(b) != 0 || len(own) > 0 && sequence(b) != sequence(own[0].batch)+own[0].batch.Count() {
		return nil, topics.OutOfOrderSequenceNumber
	}
	return nil, 0
}

func (r *reference) produce(c topics.Produce, got topics.Produced) topics.Produced {
	reject := func(code topics.Code) topics.Produced { return topics.NotProduced(status(code, got.Status)) }
	l, sender := r.log(c.Partition), c.Batch.Producer()
	switch {
	case l == nil:
		return reject(topics.UnknownTopicOrPartition)
	case int64(len(c.Batch)) > l.number("max.message.bytes"):
		return reject(topics.MessageTooLarge)
	case c.Batch.Transactional():
		if code := r.admit(c.Transaction, sender, c.Partition, c.Implicit); code != 0 {
			return reject(code)
		}
	case slices.ContainsFunc(l.entries, func(e *entry) bool { return e.open() && e.producer.ID == sender.ID }):
		return reject(topics.InvalidTxnState)
	}
	e, code := l.checkSequence(r.now(), c.Batch)
	if code != 0 {
		return reject(code)
	}
	if e == nil {
		e = &entry{batch: slices.Clone(c.Batch), producer: sender, swept: r.swept}
		l.append(r.now(), e)
		if c.Batch.Transactional() {
			r.include(c.Transaction, c.Partition)
		}
	}
	return topics.Produced{Offset: e.offset, AppendTime: e.appendTime, Start: l.bounds(r.now(), got.Start).Start}
}

// visible returns the entries that a consumer may read, starting with the entry that contains
// offset.
func (l *log) visible(b topics.Bounds, offset int64, committed bool) (all []*entry) {
	for _, e := range l.entries {
		if !e.dropped && e.end > offset && (!committed || e.end <= b.Stable) {
			all = append(all, e)
		}
	}
	return all
}

func (r *reference) fetch(c topics.Fetch, got []topics.Fetched) (want []topics.Fetched) {
	remaining, empty, cut := int(c.MaxBytes), true, false
	for i, from := range c.From {
		l := r.log(from.Partition)
		if l == nil {
			want = append(want, topics.Fetched{Code: topics.UnknownTopicOrPartition, Bounds: topics.Bounds{Start: -1, Stable: -1, End: -1}})
			continue
		}
		f := topics.Fetched{Bounds: l.bounds(r.now(), at(got, i).Start)}
		if from.Offset < f.Start || from.Offset > f.End {
			f.Code = topics.OffsetOutOfRange
			want = append(want, f)
			continue
		}
		batches, next := slices.Collect(topics.Batches(at(got, i).Batches)), from.Offset
		for j, e := range l.visible(f.Bounds, from.Offset, c.Committed) {
			fits := e.bytes <= remaining && len(f.Batches)+e.bytes <= int(from.MaxBytes)
			// Once a batch has been omitted for lack of space, the service need not look for
			// smaller batches that would fit.
			if !fits && !empty || cut && j >= len(batches) {
				f.More, cut = true, true
				break
			}
			if j >= len(batches) || !e.matches(batches[j]) {
				f.Batches = append(f.Batches, cmp.Or(string(e.batch), "a marker")...)
				break
			}
			f.Batches = append(f.Batches, batches[j]...)
			remaining -= e.bytes
			empty = false
			next = e.end
		}
		if c.Committed && len(f.Batches) > 0 {
			f.Aborted = l.aborted(from.Offset, next)
		}
		want = append(want, f)
	}
	return want
}

// aborted returns the aborted transactions that overlap the given offset range, in the order in
// which they ended.
func (l *log) aborted(begin, end int64) (spans []topics.Span) {
	for _, m := range l.entries {
		if m.batch != nil || m.commit || m.dropped || m.offset < begin {
			continue
		}
		if i := slices.IndexFunc(l.entries, func(e *entry) bool { return e.marker == m }); i >= 0 && l.entries[i].offset < end {
			spans = append(spans, topics.Span{Producer: m.producer.ID, First: l.entries[i].offset})
		}
	}
	return spans
}

func (r *reference) findOffset(c topics.FindOffset, got topics.FoundOffset) topics.FoundOffset {
	l := r.log(c.Partition)
	if l == nil {
		return topics.FoundOffset{Code: topics.UnknownTopicOrPartition}
	}
	want := topics.FoundOffset{Bounds: l.bounds(r.now(), got.Start)}
	for _, e := range l.visible(want.Bounds, max(c.From, want.Start), c.Committed) {
		if c.Timestamp >= 0 && e.timestamp >= c.Timestamp {
			if !e.matches(got.Batch) {
				// The service returned the wrong batch, so append a byte to make sure that the
				// comparison fails.
				want.Batch = append(slices.Clip(e.batch), 0)
			} else {
				want.Batch = got.Batch
			}
			break
		}
	}
	return want
}

func (r *reference) deleteRecords(c topics.DeleteRecords, got topics.Trimmed) topics.Trimmed {
	l := r.log(c.Partition)
	switch {
	case l == nil:
		return topics.Trimmed{Code: topics.UnknownTopicOrPartition, Start: -1}
	case !l.hasPolicy("delete"):
		return topics.Trimmed{Code: topics.PolicyViolation, Start: -1}
	case c.Before < -1 || c.Before > l.end():
		return topics.Trimmed{Code: topics.OffsetOutOfRange, Start: -1}
	case c.Before == -1:
		c.Before = l.end()
	}
	l.lowestStart, l.highestStart = max(l.lowestStart, c.Before), max(l.highestStart, c.Before)
	return topics.Trimmed{Start: l.bounds(r.now(), got.Start).Start}
}
