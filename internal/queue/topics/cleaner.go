package topics

import (
	"errors"
	"fmt"
)

const (
	// cleaningStepBytes is how much a cleaner reads per fetch, which bounds the work done by one
	// Compact command.
	cleaningStepBytes = 256 << 10
	// maxIndexBytes limits the memory used by the key index. If the index fills up, the cleaning
	// pass covers fewer offsets than planned, and the next pass continues from there.
	maxIndexBytes = 16 << 20
	// indexEntryBytes is the approximate map overhead per key, excluding the key's own bytes.
	indexEntryBytes = 48
)

// Cleaner performs the log compaction described by a [Plan]. It runs outside the state machine, as
// a client:
//
//	for !cleaner.Done() {
//		fetched := ask(cleaner.Next())
//		compact, err := cleaner.Take(fetched[0])
//		// Stop after an error. Unless compact is nil, send it, and stop if it isn't done.
//	}
//
// Like Kafka's log cleaner, it makes two passes. The first pass records the latest offset of each
// key among the records that have not been cleaned yet. The second pass scans the partition from
// the start and drops the records that have been superseded.
type Cleaner struct {
	plan  Plan
	codec Codec
	next  int64 // next offset to read
	done  bool

	latest     map[string]int64 // latest offset of each key
	indexBytes int
	indexed    bool // whether the first pass has finished

	// hasRecords contains the producers whose current transaction has at least one surviving
	// record, in which case the transaction marker must be kept too.
	hasRecords map[int64]bool
	tombstones bool // see Compact.Tombstones
}

// NewCleaner returns a cleaner that executes plan, using codec for compressed batches.
func NewCleaner(plan Plan, codec Codec) *Cleaner {
	return &Cleaner{plan: plan, codec: codec, next: plan.Clean, latest: map[string]int64{}, hasRecords: map[int64]bool{}}
}

// Done reports whether the cleaner has finished.
func (c *Cleaner) Done() bool { return c.done }

// Next returns the next Fetch command that the cleaner needs to have executed.
func (c *Cleaner) Next() Fetch {
	from := Position{Partition: c.plan.Partition, Offset: c.next, MaxBytes: cleaningStepBytes}
	return Fetch{Committed: true, MaxBytes: cleaningStepBytes, From: []Position{from}}
}

// Take processes the response to the command from Next, and returns a Compact command to send, or
// nil if there is none. It returns an error if the partition contains a batch that cannot be
// compacted.
func (c *Cleaner) Take(f Fetched) (*Compact, error) {
	switch {
	case f.Code == OffsetOutOfRange && c.next < f.Start && f.Start < c.plan.End:
		c.next = f.Start // retention has deleted the records that we were about to read
		return nil, nil
	case f.Code != noError || len(f.Batches) == 0:
		c.done = true // the records or the topic were deleted
		return nil, nil
	case !c.indexed:
		return nil, c.index(f)
	}
	return c.sweep(f)
}

// index performs one step of the first pass, recording the latest offset of each key in the fetched
// batches.
func (c *Cleaner) index(f Fetched) error {
	for b, aborted := range WithOutcomes(f.Batches, f.Aborted) {
		if b.Offset() >= c.plan.End {
			c.next = c.plan.End
			break
		}
		c.next = b.End()
		if b.Control() || aborted {
			continue // aborted records do not supersede anything
		}
		if err := b.EachRecord(c.codec, c.noteKey); err != nil {
			return unreadable(b, err)
		}
	}
	if c.next >= c.plan.End || c.indexBytes > maxIndexBytes {
		c.plan.End = min(c.plan.End, c.next)
		c.next = c.plan.Start
		c.indexed = true
	}
	return nil
}

func (c *Cleaner) noteKey(r StoredRecord) {
	if r.Key == nil {
		return
	}
	if _, known := c.latest[string(r.Key)]; !known {
		c.indexBytes += len(r.Key) + indexEntryBytes
	}
	c.latest[string(r.Key)] = r.Offset
}

// sweep performs one step of the second compaction pass. It returns a command that drops each
// record in the fetched batches for which a later record has the same key.
func (c *Cleaner) sweep(f Fetched) (*Compact, error) {
	command := &Compact{Partition: c.plan.Partition, TopicID: c.plan.TopicID, Version: c.plan.Version, From: c.next}
	for b, aborted := range WithOutcomes(f.Batches, f.Aborted) {
		if b.Offset() >= c.plan.End {
			c.next = c.plan.End
			break
		}
		c.next = b.End()
		rest, changed, err := c.clean(b, aborted)
		if err != nil {
			return nil, unreadable(b, err)
		}
		if changed {
			command.Changes = append(command.Changes, Change{Offset: b.Offset(), Batch: rest})
		}
	}
	c.plan.Version++
	c.done = c.next >= c.plan.End
	command.To = c.next
	if c.done {
		command.Last = true
		command.Expired = c.plan.Expired
		command.Tombstones = c.tombstones
	}
	return command, nil
}

// clean removes the records that compaction should drop from batch b. If changed is true, rest is
// the replacement batch, or nil if the whole batch should be dropped.
func (c *Cleaner) clean(b Batch, aborted bool) (rest Batch, changed bool, err error) {
	if b.Control() {
		return nil, !c.keepsMarker(b), nil
	}
	if aborted {
		return nil, true, nil
	}
	var kept []StoredRecord
	err = b.EachRecord(c.codec, func(r StoredRecord) {
		if c.keepsRecord(r) {
			kept = append(kept, r)
		}
	})
	if err != nil || len(kept) == 0 {
		return nil, true, err
	}
	if b.Transactional() {
		c.hasRecords[b.Producer().ID] = true
	}
	if len(kept) == int(b.Count()) {
		return nil, false, nil
	}
	rest, err = b.withRecords(c.codec, kept)
	if len(rest) > MaxBatchBytes {
		return nil, false, errors.New("the recompressed batch is too large")
	}
	return rest, true, err
}

func (c *Cleaner) keepsRecord(r StoredRecord) bool {
	switch {
	case r.Key == nil:
		return true // keyless records (from before compaction was enabled, or from an exchange) are never superseded
	case c.latest[string(r.Key)] > r.Offset:
		return false
	case r.Value == nil:
		return c.keepsTombstone(r.Offset)
	}
	return true
}

// keepsMarker reports whether to keep a transaction marker. The marker of a transaction with no
// remaining records is retained like a tombstone, because a consumer may have read an aborted
// record just before it was dropped. Without the marker, that consumer would treat the producer's
// later records as aborted too.
func (c *Cleaner) keepsMarker(marker Batch) bool {
	producerID := marker.Producer().ID
	hasRecords := c.hasRecords[producerID]
	delete(c.hasRecords, producerID)
	young := c.keepsTombstone(marker.Offset())
	return young || hasRecords
}

func (c *Cleaner) keepsTombstone(offset int64) bool {
	if offset >= c.plan.Clean {
		c.tombstones = true
	}
	return offset >= c.plan.Expired
}

func unreadable(b Batch, err error) error {
	return fmt.Errorf("the records at offset %d can't be compacted: %w", b.Offset(), err)
}
