package kafkaload

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"time"

	"quorumlab/internal/queue/topics"
)

// log is a partition.
type log struct {
	*topic
	entries []*entry
	records []*keptRecord // of all entries
	// The service may choose when retention deletes a batch. So the start is only known to be in a range.
	lowestStart, highestStart int64
	olderProducers            int64 // up to this ID, they may have written to a deleted topic of the same name
}

// entry is a batch, or the marker at the end of a transaction.
type entry struct {
	batch       topics.Batch // as it was sent; nil for a marker
	producer    topics.Producer
	commit      bool // of a marker
	offset, end int64
	bytes       int
	at          time.Duration
	swept       time.Duration // when silent producers were last forgotten before it
	timestamp   int64
	appendTime  int64  // or -1
	marker      *entry // that has ended its transaction

	records []*keptRecord
	rest    topics.Batch // what compaction has left of the batch, if it has changed it
	dropped bool         // by compaction
}

func (e *entry) open() bool { return e.batch != nil && e.batch.Transactional() && e.marker == nil }

// matches reports whether a consumer has got the entry.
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

// markerBytes is the length of a batch with a marker.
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

// retain narrows the start. A batch may be deleted once it is beyond a limit of retention, and must be
// deleted once it is a quarter beyond.
func (l *log) retain(now time.Duration) {
	if !l.hasPolicy("delete") {
		return
	}
	age, size := time.Duration(l.number("retention.ms"))*time.Millisecond, l.number("retention.bytes")
	var later int64 // bytes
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

// bounds returns the bounds with the possible start that is nearest to the one in an answer.
func (l *log) bounds(now time.Duration, start int64) topics.Bounds {
	l.retain(now)
	l.lowestStart = min(max(start, l.lowestStart), l.highestStart)
	b := topics.Bounds{Start: l.lowestStart, Stable: l.end(), End: l.end()}
	if i := slices.IndexFunc(l.entries, (*entry).open); i >= 0 {
		b.Stable = max(b.Start, l.entries[i].offset)
	}
	return b
}

// remembered returns the entries of a producer since it was last silent for a day, and the highest ID
// of any producer that has been.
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

// checkSequence returns the entry that a batch repeats, or why the batch is not the next one (KIP-98).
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

// visible returns the entries that end after an offset and that a consumer may read.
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
			// Once something was left out, the service need not look for shorter batches.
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

// aborted returns the aborted transactions that overlap a range of offsets, in the order of their ends.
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
				want.Batch = append(slices.Clip(e.batch), 0) // differs from any answer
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
