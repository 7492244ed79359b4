package etcdraft

import (
	"math"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// The log is compacted only after the snapshot is durable, so a crash can never lose both.

// saving describes a snapshot that has been written but not yet synced.
type saving struct {
	snapshot
	written uint64      // number of writes that must be synced for the snapshot to be durable
	message *pb.Message // message that carried the leader's snapshot; nil for a local snapshot
}

// considerSnapshot takes a snapshot if at least SnapshotEntries entries have been applied since the
// previous snapshot.
func (s *Server) considerSnapshot() {
	if s.saving != nil || s.applied < s.snapshot+s.config.SnapshotEntries {
		return
	}
	taken := s.executor.Snapshot()
	made, err := s.storage.CreateSnapshot(s.applied, nil, taken)
	if err != nil {
		s.env.Exit(err)
		return
	}
	s.snapshot = s.applied
	s.save(snapshotOf(made), nil)
}

// install saves a snapshot received from the leader. Ready processing is suspended until the
// snapshot is durable.
func (s *Server) install(snap snapshot, m *pb.Message) { s.save(snap, m) }

func (s *Server) installing() bool { return s.saving != nil && s.saving.message != nil }

func (s *Server) save(snap snapshot, m *pb.Message) {
	s.saving = &saving{snapshot: snap, written: s.journal.saveSnapshot(snap), message: m}
}

// snapshotSaved finishes the pending snapshot once it is durable, by restoring it if it came from
// the leader and compacting the log otherwise.
func (s *Server) snapshotSaved() {
	if s.saving == nil || !s.journal.wal.covers(s.saving.written) {
		return
	}
	saved := *s.saving
	s.saving = nil
	if m := saved.message; m != nil {
		s.exitOn(s.restore(saved.snapshot))
		s.exitOn(s.storage.Append(m.Entries))
		if h := readHard(m); h.term > 0 {
			s.journal.hard = h
		}
		defer s.respond(m) // respond only after the journal has been rewritten
	} else if first, _ := s.storage.FirstIndex(); saved.index > first+s.config.SnapshotKeep {
		s.exitOn(s.storage.Compact(saved.index - s.config.SnapshotKeep))
	}
	s.journal.rewrite(saved.snapshot, s.entriesAfter(saved.index))
}

// restore replaces the state machine and the log with a snapshot. A new cluster's initial snapshot
// contains no state to restore.
func (s *Server) restore(snap snapshot) error {
	if snap.index > foundingIndex {
		if err := s.executor.Restore(snap.state); err != nil {
			return err
		}
	}
	s.snapshot, s.applied = snap.index, snap.index
	return s.storage.ApplySnapshot(makeSnapshot(snap))
}

// entriesAfter returns the log entries that follow index.
func (s *Server) entriesAfter(index uint64) (rest []entry) {
	last, _ := s.storage.LastIndex() // MemoryStorage never returns an error here
	if last <= index {
		return nil
	}
	log, err := s.storage.Entries(index+1, last+1, math.MaxUint64)
	s.exitOn(err)
	for i := range log {
		rest = append(rest, readEntry(log[i]))
	}
	return rest
}

// checkSending reports a snapshot as failed once its timeout expires. Without this report, the
// library would send no more entries to a follower whose snapshot was lost.
func (s *Server) checkSending() {
	for _, id := range s.config.Servers {
		peer := uint64(id)
		if left, inFlight := s.sending[peer]; inFlight && left > 0 {
			s.sending[peer] = left - 1
		} else if inFlight {
			delete(s.sending, peer)
			s.raft.ReportSnapshot(peer, raft.SnapshotFailure)
		}
	}
}
