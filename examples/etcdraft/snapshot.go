package etcdraft

import (
	"math"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A snapshot is saved first. The log is compacted only after the disk holds it, so a
// crash never loses both.

// saving is a snapshot that is being written to the disk.
type saving struct {
	snapshot
	written uint64      // the snapshot is durable once this much is
	message *pb.Message // the message with the leader's snapshot; nil if this server took the snapshot
}

// considerSnapshot takes a snapshot of the applied state if one is due.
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

// install saves a snapshot from the leader. Until the disk holds it, raft does no other
// work here.
func (s *Server) install(snap snapshot, m *pb.Message) { s.save(snap, m) }

func (s *Server) installing() bool { return s.saving != nil && s.saving.message != nil }

func (s *Server) save(snap snapshot, m *pb.Message) {
	s.saving = &saving{snapshot: snap, written: s.journal.saveSnapshot(snap), message: m}
}

// snapshotSaved uses the snapshot once the disk holds it.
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
		defer s.respond(m) // after the log is written
	} else if first, _ := s.storage.FirstIndex(); saved.index > first+s.config.SnapshotKeep {
		s.exitOn(s.storage.Compact(saved.index - s.config.SnapshotKeep))
	}
	s.journal.rewrite(saved.snapshot, s.entriesAfter(saved.index))
}

// restore replaces the state and the log by a snapshot. The snapshot of a new cluster
// is empty.
func (s *Server) restore(snap snapshot) error {
	if snap.index > foundingIndex {
		if err := s.executor.Restore(snap.state); err != nil {
			return err
		}
	}
	s.snapshot, s.applied = snap.index, snap.index
	return s.storage.ApplySnapshot(makeSnapshot(snap))
}

// logBehind returns the entries after an index.
func (s *Server) entriesAfter(index uint64) (rest []entry) {
	last, _ := s.storage.LastIndex() // never fails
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

// checkSending tells raft that a snapshot was probably lost. Until then, raft sends
// nothing else to that server.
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
