package etcdraft

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"

	"quorumlab/node"
)

// wal is a single-file write-ahead log. It does not depend on etcd, so you can reuse it in your own
// adapter. It survives crashes and failed syncs, but does not detect corruption of durable records,
// because it treats the first invalid frame as a torn write.
//
// Each frame consists of a checksum, the record's length and the record. The checksum covers both
// the length and the record.
type wal struct {
	env    node.Env
	failed bool   // a write failed, and the process is exiting
	buffer []byte // reusable buffer for encoding frames

	// These fields count writes since the process started.
	written uint64
	durable uint64
	covered uint64 // writes covered by the sync in progress
	syncing bool

	waiting []waitingMessage // oldest first
}

// waitingMessage is an outgoing message that is held back until the log writes that preceded it are
// durable.
type waitingMessage struct {
	written uint64
	to      node.ID
	message node.Message
}

const (
	walFile      = "wal"
	headerLength = 8
)

// openWAL opens the log and returns its records, oldest first. The records are not considered
// durable until the first sync completes.
func openWAL(env node.Env) (*wal, [][]byte, error) {
	w := &wal{env: env}
	content, err := env.Disk().Read(walFile)
	if errors.Is(err, fs.ErrNotExist) {
		return w, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	// Rewrite the records to remove any torn tail. This also makes them durable if the previous
	// process left them only in the page cache after a failed sync, which another sync alone would
	// not do (Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020).
	records := readFrames(content)
	w.replace(records...)
	return w, records, nil
}

// readFrames decodes records until it reaches the first incomplete or corrupt frame.
func readFrames(content []byte) (records [][]byte) {
	for len(content) >= headerLength {
		checksum := binary.LittleEndian.Uint32(content)
		end := headerLength + uint64(binary.LittleEndian.Uint32(content[4:]))
		if end > uint64(len(content)) || crc32.ChecksumIEEE(content[4:end]) != checksum {
			break
		}
		records = append(records, content[headerLength:end:end])
		content = content[end:]
	}
	return records
}

func appendFrame(b, record []byte) []byte {
	start := len(b)
	b = binary.LittleEndian.AppendUint32(b, 0)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(record)))
	b = append(b, record...)
	binary.LittleEndian.PutUint32(b[start:], crc32.ChecksumIEEE(b[start+4:]))
	return b
}

// append adds a record to the log. The record is not durable until the next sync completes.
func (w *wal) append(record []byte) {
	if w.failed {
		return
	}
	w.buffer = appendFrame(w.buffer[:0], record)
	w.written++
	w.exitOn(w.env.Disk().Append(walFile, w.buffer))
}

// replace atomically replaces all records, so that a crash leaves either the old records or the new
// records.
func (w *wal) replace(records ...[]byte) {
	if w.failed {
		return
	}
	var content []byte
	for _, record := range records {
		content = appendFrame(content, record)
	}
	w.written++
	w.exitOn(w.env.Disk().Replace(walFile, content))
}

// covers reports whether the log is synced to disk up to a given write. The written argument is the
// number of that write, counting from the start of the process.
func (w *wal) covers(written uint64) bool { return w.durable >= written }

// send sends a message once everything written so far is durable.
func (w *wal) send(to node.ID, m node.Message) {
	if w.covers(w.written) {
		w.env.Send(to, m)
		return
	}
	w.waiting = append(w.waiting, waitingMessage{w.written, to, m})
}

// flush starts a sync if there are unsynced writes and no sync is in progress. Writes issued during
// a sync must wait for the next sync.
func (w *wal) flush() {
	if w.failed || w.syncing || w.covers(w.written) {
		return
	}
	w.syncing = true
	w.covered = w.written
	w.env.Disk().Sync()
}

// synced records a successful sync and sends the messages that were waiting for it.
func (w *wal) synced() {
	w.syncing = false
	w.durable = w.covered
	for len(w.waiting) > 0 && w.covers(w.waiting[0].written) {
		w.env.Send(w.waiting[0].to, w.waiting[0].message)
		w.waiting = w.waiting[1:]
	}
}

// exitOn exits the process if err is non-nil, because the disk's contents are then unknown.
func (w *wal) exitOn(err error) {
	if err != nil {
		w.failed = true
		w.env.Exit(err)
	}
}
