package rsm

import "quorumlab/internal/consensus/blob"

// storable is implemented by state machines that can keep their data in snapshot files instead of
// in memory.
type storable interface {
	// SnapshotBlobs returns the same bytes as Snapshot, as a list of blobs. After the call, the
	// state machine must not refer to any file-backed blobs other than those returned.
	SnapshotBlobs() blob.List
	// RestoreBlobs is like Restore, but the restored state may continue to read from the snapshot's
	// files.
	RestoreBlobs(snapshot blob.List) error
}

// SnapshotBlobs is like Snapshot, but returns a list of blobs. If onDisk is true, the caller will
// move the blobs to files. It is intended for the protocols in this module.
func (e *Executor) SnapshotBlobs(onDisk bool) blob.List {
	s := e.sessions
	if machine, ok := s.machine.(storable); ok && onDisk {
		return append(blob.List{blob.New(s.encodeResults())}, machine.SnapshotBlobs()...)
	}
	return blob.Of(s.SnapshotPieces()...)
}

// RestoreBlobs is like Restore, but takes a list of blobs. It is intended for the protocols in this
// module.
func (e *Executor) RestoreBlobs(snapshot blob.List) error {
	s := e.sessions
	machine, ok := s.machine.(storable)
	if !ok || snapshot.Single() {
		return s.Restore(snapshot.Whole())
	}
	var newest map[ClientID]*cachedResult
	state, ok := snapshot.Cut(func(prefix []byte) (left int, ok bool) {
		d := NewDecoder(prefix)
		newest = decodeResults(d)
		return len(d.Rest()), !d.Failed()
	})
	if !ok {
		return errSnapshot
	}
	if err := machine.RestoreBlobs(state); err != nil {
		return err
	}
	s.restoreResults(newest)
	return nil
}
