package raft

// beingSaved records a snapshot that is being written. The zero value means none.
type beingSaved struct {
	index   Index
	parts   bool   // whether its parts are being written; the file that lists them follows when they are durable
	step    uint64 // changes when the server writes more of the snapshot
	written uint64 // how much must be durable before the snapshot, or its parts, are
}

// checkSaved: a snapshot replaces the previous one, and the log up to its index, only
// once the disk holds it (snapshot.go). Otherwise, a crash could lose both.
func (rec *recorded) checkSaved(s *Server, restarted bool) error {
	before := rec.saving
	rec.saving = beingSaved{}
	if s.saving != nil {
		rec.saving = beingSaved{index: s.saving.index, parts: s.saving.parts, step: s.saving.written, written: before.written}
		if restarted || before.index != rec.saving.index || before.parts != rec.saving.parts || before.step != rec.saving.step {
			rec.saving.written = s.journal.wal.Written()
		}
		if before.index != rec.saving.index && len(s.saving.encoded) > 1 && !rec.saving.parts {
			return violation(snapshotDurable, "server %d considers its snapshot at index %d complete, though it has only just written the parts", rec.id, rec.saving.index)
		}
	}
	durable := s.journal.covers(before.written)
	switch {
	case restarted:
	case s.snapshot.index > rec.snapshot && (before.index != s.snapshot.index || before.parts || !durable):
		return violation(snapshotDurable, "server %d uses a snapshot at index %d that its disk does not hold yet", rec.id, s.snapshot.index)
	case before.parts && before.index == rec.saving.index && !rec.saving.parts && !durable:
		return violation(snapshotDurable, "server %d considers its snapshot at index %d complete, though its disk does not hold the parts yet",
			rec.id, before.index)
	}
	return nil
}
