package raft

import (
	"cmp"
	"math"

	"quorumlab/internal/blob"
	"quorumlab/node"
)

// Log compaction (dissertation §5.1): each server takes its own snapshots of the
// applied state and removes the entries before them from its log. A snapshot also holds
// the index and term of its last entry, for the consistency check of the next
// AppendEntries, and the configuration at that index.
//
// A snapshot is used only after the disk holds it. Only then is the log compacted, or
// replaced by a snapshot from the leader. So a crash never loses both.

// snapshot is the state at an index of the log. It is immutable.
type snapshot struct {
	cluster       string // name of the cluster
	index         Index  // of the last entry in it
	term          Term   // of that entry
	hash          uint64
	configuration configured // at index
	state         blob.List  // state of the executor: state machine and sessions
	encoded       blob.List  // the whole snapshot, as it is saved and sent
	length        int        // of encoded
}

// saving is a snapshot that is being written to the disk.
type saving struct {
	snapshot
	written uint64  // the snapshot, or its parts, are durable once this much is
	parts   bool    // the parts are being written; they must be committed next
	leader  node.ID // that sent the snapshot; zero if this server took it
}

// keptPart is the part of the snapshot's length that commands in the log may have.
const keptPart = 8

// startFrom restores the state of a starting server from its snapshot and log.
func (s *Server) startFrom(snap snapshot) error {
	if snap.index > 0 {
		if err := s.restore(snap); err != nil {
			return err
		}
		if !s.log.matches(snap.index, snap.term) {
			// The snapshot came from the leader, and the server crashed before it
			// replaced the log.
			s.log.reset(snap.index, snap.term)
			s.journal.cut(snap.index) // the first sync must not make the removed entries count as durable
			s.rewriteAt = s.journal.wal.Written()
		}
	}
	s.updatePeers()
	s.readConfigurations()
	return nil
}

// starting reports whether the journal still has the log that startFrom has dropped. If only the
// process has stopped, the snapshot may have come from the operating system's cache. So the journal
// must keep that log until the first sync, and can't take entries that follow the snapshot.
func (s *Server) starting() bool { return s.rewriteAt > 0 }

// finishStart replaces the log in the journal, now that the disk holds the snapshot.
func (s *Server) finishStart() {
	s.rewriteAt = 0
	s.journal.rewrite(&s.log, s.loss)
}

// restore replaces the server's state by that of a snapshot.
func (s *Server) restore(snap snapshot) error {
	if err := s.executor.RestoreBlobs(snap.state); err != nil {
		return err
	}
	s.snapshot = snap
	s.commitIndex = snap.index
	s.lastApplied = snap.index
	s.appliedHash = snap.hash
	s.configurations = []configured{snap.configuration}
	return nil
}

// readConfigurations adopts the configurations in the log after the snapshot.
func (s *Server) readConfigurations() {
	first := max(s.log.base, s.snapshot.index) + 1
	s.adoptConfigurations(first, s.log.entries.peek(int(first-s.log.base-1), s.log.entries.length))
}

// considerSnapshot starts a snapshot if one is due. It is taken after the waiting
// messages, so that it doesn't delay them.
func (s *Server) considerSnapshot() {
	entries, bytes := Index(s.config.SnapshotEntries), s.config.SnapshotBytes
	due := entries > 0 && s.lastApplied >= s.snapshot.index+entries || bytes > 0 && s.unsaved >= s.enough()
	if due && s.saving == nil {
		s.env.SetTimer(SnapshotTimer, 0)
	}
}

// TakeSnapshot starts a snapshot although none is due, to free memory or the disk. Call it within
// a call of the handler that this server is part of.
func (s *Server) TakeSnapshot() { s.env.SetTimer(SnapshotTimer, 0) }

// SnapshotState returns the length of the server's snapshot, and how much of another one it has
// received so far.
func (s *Server) SnapshotState() (length, received int) {
	if s.incoming.index <= s.lastApplied {
		return s.snapshot.length, 0
	}
	return s.snapshot.length, s.incoming.Len()
}

// snapshotsInUse returns the snapshots whose files may still be read. The state machine reads those
// of s.snapshot, even if the disk has a newer one that came too late to be installed.
func (s *Server) snapshotsInUse() []blob.List {
	lists := []blob.List{s.snapshot.encoded, s.incoming.List()}
	if s.saving != nil {
		lists = append(lists, s.saving.encoded)
	}
	for i := range s.peers {
		if s.role == Leader {
			lists = append(lists, s.peers[i].sending.bytes)
		}
	}
	return lists
}

// takeSnapshot takes a snapshot of the applied state.
func (s *Server) takeSnapshot() {
	if s.saving != nil || s.lastApplied <= s.snapshot.index {
		return
	}
	s.unsaved = 0
	state := s.executor.SnapshotBlobs(s.journal.parts.OnDisk())
	if !s.journal.parts.HasRoom(state) {
		return // the log keeps the commands
	}
	s.release() // a spare follower would need the snapshot for entries that were held back
	s.env.Note(MarkSnapshotTaken)
	s.saveSnapshot(snapshot{
		cluster:       s.config.Cluster,
		index:         s.lastApplied,
		term:          s.log.term(s.lastApplied),
		hash:          s.appliedHash,
		configuration: s.configurationAt(s.lastApplied),
		state:         state,
	}, 0)
}

// saveSnapshot starts to write a snapshot to the disk.
func (s *Server) saveSnapshot(snap snapshot, leader node.ID) {
	if snap.encoded == nil {
		snap.encoded = encodeSnapshot(snap)
		snap.length = snap.encoded.Len()
	}
	s.saving = &saving{snapshot: snap, written: s.journal.saveSnapshot(snap.encoded), leader: leader, parts: !snap.encoded.Single()}
}

// snapshotSaved uses the snapshot, which the disk now holds, or writes the rest of it.
func (s *Server) snapshotSaved() {
	if s.saving.parts {
		written, done := s.journal.commitSnapshot()
		s.saving.written, s.saving.parts = written, !done
		return
	}
	saved := *s.saving
	s.saving = nil
	if saved.leader != 0 {
		s.install(saved)
		return
	}
	s.snapshot = saved.snapshot
	if s.incoming.index <= saved.index {
		s.incoming = incoming{} // the log has brought everything
	}
	if s.config.SnapshotBytes > 0 {
		// The disk doesn't need the entries that memory keeps for slow followers.
		s.log.compact(saved.index - s.keptLong(saved.index))
		s.forgetConfigurations()
		if s.journal.wal.WorthCompacting(s.log.bytesAfter(saved.index)) {
			s.journal.rewriteAfter(saved.index, &s.log, s.loss)
		}
		return
	}
	if keep := Index(s.config.SnapshotKeep); saved.index > s.log.base+keep {
		s.log.compact(saved.index - keep)
		s.forgetConfigurations()
		s.journal.rewrite(&s.log, s.loss)
	}
}

// longest returns the length that the commands in the log may have, before and after a
// snapshot. It grows with the state: a large one should be sent to few followers.
func (s *Server) longest() int {
	return max(s.config.SnapshotBytes, min(s.snapshot.length/keptPart, cmp.Or(s.config.MaxLogBytes, math.MaxInt)))
}

// enough returns the length of the applied commands after which this server takes a snapshot. It
// differs between servers: if all wrote theirs at the same time, clients would have to wait.
func (s *Server) enough() int {
	bytes := min(s.longest(), max(s.config.SnapshotBytes, cmp.Or(s.config.MaxLogBytes, math.MaxInt)/4))
	return bytes * (3 + int(s.env.ID()-1)%3) / 3
}

// keptLong returns how many entries up to the index of a snapshot stay in the log if their
// length is limited.
func (s *Server) keptLong(index Index) Index {
	room := s.longest()
	keep := min(Index(s.config.SnapshotKeep), index-s.log.base)
	for n := range keep {
		if room -= len(s.log.at(index - n).Request.Command); room < 0 {
			return n
		}
	}
	return keep
}

// forgetConfigurations drops configurations that were replaced by another one within
// the compacted part of the log.
func (s *Server) forgetConfigurations() {
	for len(s.configurations) > 1 && s.configurations[1].index <= s.log.base {
		s.configurations = s.configurations[1:]
	}
}

// install replaces the state by a snapshot from the leader. Of the log, only entries
// after the snapshot remain (dissertation Figure 5.3).
func (s *Server) install(saved saving) {
	if s.role != Leader && saved.index > s.lastApplied {
		if err := s.restore(saved.snapshot); err != nil {
			s.env.Exit(err)
			return
		}
		if s.log.matches(saved.index, saved.term) {
			s.log.compact(saved.index)
		} else {
			s.log.reset(saved.index, saved.term)
		}
		s.readConfigurations()
		s.updatePeers()
		s.journal.replaced(saved.index, s.log.lastIndex())
		s.journal.rewrite(&s.log, s.loss)
		if s.incoming.index <= saved.index {
			s.incoming = incoming{} // another copy
		}
		s.env.Note(MarkSnapshotInstalled)
		s.checkRepaired()
	}
	// The journal must record where the log begins. Otherwise, if the snapshot is
	// damaged later, nothing shows that there was one.
	s.sendWhenDurable(saved.leader, InstallSnapshotReply{
		Term: s.currentTerm, LastIndex: saved.index, Received: saved.encoded.Len(), Installed: true,
	})
}

// withoutCompacted returns the part of a message behind the entries that the follower has
// compacted. Those are committed, so they always match (Leader Completeness).
func (s *Server) withoutCompacted(m AppendEntries) AppendEntries {
	if m.PrevLogIndex >= s.log.base {
		return m
	}
	skipped := min(int(s.log.base-m.PrevLogIndex), len(m.Entries))
	m.Entries = m.Entries[skipped:]
	m.PrevLogIndex = s.log.base
	m.PrevLogTerm = s.log.baseTerm
	return m
}
