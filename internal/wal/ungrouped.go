package wal

// ungrouped holds the additional state of a log that has group commit disabled.
type ungrouped struct {
	queued  uint64    // number of the last record for which a sync has been queued
	flushes []flushed // oldest first

	// A sync covers every record on the disk, including those that still wait for their own sync.
	covering uint64 // number of the last record that the sync in progress covers
	onDisk   uint64 // number of the last record that a completed sync covered
}

// flushed represents the records written by one handler call while group commit is disabled. They
// become durable together, after one sync has been performed for each record.
type flushed struct {
	end   position
	syncs uint64 // number of syncs that have yet to be started
}

// SyncEachRecord disables group commit, so that every record appended from now on requires a
// separate sync. It is only useful for measuring the benefit of group commit.
func (l *Log) SyncEachRecord() { l.ungrouped = &ungrouped{queued: l.written.records} }

// queueSyncs queues one sync for each record appended since the last Flush, if group commit is
// disabled.
func (l *Log) queueSyncs() {
	if u := l.ungrouped; u != nil && l.written.records > u.queued {
		u.flushes = append(u.flushes, flushed{l.written, l.written.records - u.queued})
		u.queued = l.written.records
	}
}

// takeSync returns the log position that will count as durable once the sync that is now starting
// completes. With group commit disabled, the position advances only with the last of the syncs
// queued for a handler call.
func (l *Log) takeSync() position {
	u := l.ungrouped
	if u == nil {
		return l.written
	}
	u.covering = l.written.records
	if len(u.flushes) == 0 {
		return l.written
	}
	oldest := &u.flushes[0]
	oldest.syncs--
	if oldest.syncs > 0 {
		return l.durable
	}
	u.flushes = u.flushes[1:]
	return oldest.end
}

// finishSync records that the sync in progress has completed successfully.
func (l *Log) finishSync() {
	if u := l.ungrouped; u != nil {
		u.onDisk = u.covering
	}
}

// mark returns the durability mark for the next frame. With group commit disabled, Durable can lag
// many syncs behind the disk. If the mark lagged too, Open would mistake corruption in those records
// for a torn tail, even after they had been acknowledged.
func (l *Log) mark() uint64 {
	if u := l.ungrouped; u != nil {
		return max(l.durable.records, u.onDisk)
	}
	return l.durable.records
}
