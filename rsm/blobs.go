package rsm

import "quorumlab/internal/blob"

// storable is implemented by a StateMachine whose state can live in the files of its snapshot.
type storable interface {
	// SnapshotBlobs returns the same bytes as Snapshot. Afterwards, the state uses no other blobs
	// that may be in a file.
	SnapshotBlobs() blob.List
	// RestoreBlobs is like Restore. The state keeps reading the snapshot's files.
	RestoreBlobs(snapshot blob.List) error
}

// SnapshotBlobs returns the same as Snapshot, for the protocols of this module. If onDisk is true,
// the blobs will be moved to files.
func (e *Executor) SnapshotBlobs(onDisk bool) blob.List {
	s := e.sessions
	if machine, ok := s.machine.(storable); ok && onDisk {
		return append(blob.List{blob.New(s.encodeResults())}, machine.SnapshotBlobs()...)
	}
	return blob.Of(s.SnapshotPieces()...)
}

// RestoreBlobs is like Restore, for the protocols of this module.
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
